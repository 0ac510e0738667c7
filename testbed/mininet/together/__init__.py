"""The parts of `combined.py`."""
