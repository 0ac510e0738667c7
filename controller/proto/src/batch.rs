//! Splits many changes into requests or log entries of a limited size.

/// Splits `items`, in their order, into batches whose sizes sum to `limit` at most. A larger item is a batch by itself.
pub fn split<T>(items: Vec<T>, limit: usize, size: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let (mut batches, mut left) = (Vec::<Vec<T>>::new(), 0);
    for item in items {
        let size = size(&item);
        match batches.last_mut().filter(|_| size <= left) {
            Some(batch) => batch.push(item),
            None => {
                batches.push(vec![item]);
                left = limit;
            }
        }
        left = left.saturating_sub(size);
    }
    batches
}

#[cfg(test)]
mod tests {
    #[test]
    fn batches_keep_the_order_and_the_limit() {
        let batches = super::split(vec![2, 3, 1, 9, 5], 5, |size| *size);
        assert_eq!(batches, [vec![2, 3], vec![1], vec![9], vec![5]]);
    }
}
