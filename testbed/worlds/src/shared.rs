//! A large value that many states of a model share, so that it is copied and hashed only after a change.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::{Deref, DerefMut};
use std::sync::{Arc, OnceLock};

#[derive(Clone, Debug)]
pub(crate) struct Shared<T>(Arc<(T, OnceLock<u64>)>);

impl<T> Shared<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Arc::new((value, OnceLock::new())))
    }

    /// Returns the hash of the value's `key`, which must be the same function in each call.
    pub(crate) fn digest<'a, K: Hash>(&'a self, key: impl FnOnce(&'a T) -> K) -> u64 {
        let (value, digest) = &*self.0;
        *digest.get_or_init(|| {
            let mut hasher = DefaultHasher::new();
            key(value).hash(&mut hasher);
            hasher.finish()
        })
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.0
    }
}

impl<T: Clone> DerefMut for Shared<T> {
    fn deref_mut(&mut self) -> &mut T {
        let (value, digest) = Arc::make_mut(&mut self.0);
        digest.take();
        value
    }
}
