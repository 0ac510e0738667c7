//! Options that users guess by their meaning. clap suggests only those with a similar spelling.

use clap::Error;
use clap::error::{ContextKind, ContextValue, ErrorKind};

/// The command, the guesses, and the option that they mean.
const SYNONYMS: [(&str, &[&str], &str); 2] = [
    ("migrate", &["--target", "--destination", "--dest", "--node"], "--to"),
    ("migrate", &["--source"], "--from"),
];

/// Makes the error about an unknown option name the one that is meant.
pub(super) fn suggest(mut error: Error) -> Error {
    let text = |kind| error.get(kind).map(ToString::to_string).unwrap_or_default();
    let (guess, usage) = (text(ContextKind::InvalidArg), text(ContextKind::Usage));
    let meant = SYNONYMS.iter().find(|(command, guesses, _)| {
        guesses.contains(&guess.as_str()) && usage.split_whitespace().any(|word| word == *command)
    });
    if let Some(&(.., option)) = meant.filter(|_| error.kind() == ErrorKind::UnknownArgument) {
        error.insert(ContextKind::SuggestedArg, ContextValue::String(option.to_owned()));
        // These speak of the option with a similar spelling.
        error.remove(ContextKind::Suggested);
        error.remove(ContextKind::Usage);
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guessed_option_names_the_real_one() {
        let error = |line: &str| {
            let error = crate::cli::args::command().try_get_matches_from(line.split(' '));
            suggest(error.unwrap_err()).to_string()
        };
        for line in ["baton migrate s1 --target 2", "baton migrate s1 --target=2"] {
            assert!(error(line).contains("a similar argument exists: '--to'"), "{}", error(line));
        }
        assert!(!error("baton status --target 2").contains("'--to'"));
    }
}
