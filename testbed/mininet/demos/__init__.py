"""One demonstration for each service. services.py runs them."""
