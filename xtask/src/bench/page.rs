//! Updates tests/bench/README.md. Each family's results go between two markers; the rest is left as it is.

use std::fmt::Write as _;

use anyhow::Context as _;

use super::figure::{Budget, Figure, Verdict};

pub(super) fn format_table(figures: &[Figure]) -> String {
    let mut text = String::from(
        "| what | baseline | Conclave | | ratio | goal | | budget |\n|---|---|---|---|---|---|---|---|\n",
    );
    for figure in figures {
        let goal = figure.goal.as_ref();
        let verdict = match goal.map(|goal| goal.verdict) {
            Some(Verdict::Met) => "met",
            Some(Verdict::Mixed) => "*met in some runs*",
            Some(Verdict::Missed) => "**missed**",
            None if figure.is_slower => "**slower**",
            None => "",
        };
        let _ = writeln!(
            text,
            "| {} | {} | {} | {} | {} | {} | {verdict} | {} |",
            figure.what,
            figure.baseline,
            figure.conclave,
            figure.unit,
            figure.ratio,
            goal.map_or("", |goal| &goal.text),
            figure.budget.as_ref().map(budget_cell).unwrap_or_default(),
        );
    }
    text
}

/// Formats the budget cell. A budget is marked only when it is exceeded, so that "met" in a row always refers
/// to the goal.
fn budget_cell(Budget { text, is_exceeded }: &Budget) -> String {
    if *is_exceeded {
        format!("{text}, **exceeded**")
    } else {
        text.clone()
    }
}

/// Replaces a family's section of the page. Fails if its markers are missing.
pub(super) fn replace_section(page: &str, family: &str, section: &str) -> anyhow::Result<String> {
    let start = format!("<!-- begin {family} -->");
    let end = format!("<!-- end {family} -->");
    let missing = || format!("the page has no lines `{start}` and `{end}` to write between");
    let (before, rest) = page.split_once(&start).with_context(missing)?;
    let (_, after) = rest.split_once(&end).with_context(missing)?;
    Ok(format!("{before}{start}\n{}\n{end}{after}", section.trim_end()))
}

#[cfg(test)]
mod tests {
    use super::{
        Verdict::{Met, Missed, Mixed},
        *,
    };
    use crate::bench::figure::tests::figure;

    #[test]
    fn format_table_shows_the_goal_and_the_budget_with_separate_verdicts() {
        for (goal, budget, cells) in [
            (Some(Missed), Some(false), "at most 1 | **missed** | at most 3"),
            (None, Some(true), " |  | at most 3, **exceeded**"),
            (Some(Mixed), None, "at most 1 | *met in some runs* | "),
            (Some(Met), None, "at most 1 | met | "),
        ] {
            let row = format!("| w | 1 | 2 | u | 2.00 | {cells} |");
            assert_eq!(
                format_table(&[figure(goal, budget)]).lines().last(),
                Some(row.as_str())
            );
        }
    }

    #[test]
    fn format_table_marks_a_slowdown() {
        let slower = Figure {
            is_slower: true,
            ..figure(None, None)
        };
        assert!(format_table(&[slower]).contains("| **slower** |"));
    }

    #[test]
    fn replace_section_changes_only_the_text_between_its_markers() -> anyhow::Result<()> {
        let page =
            "# Title\n<!-- begin a -->\nold\n<!-- end a -->\nprose\n<!-- begin b -->\n<!-- end b -->\n";
        let written = replace_section(page, "a", "new\n")?;
        assert_eq!(written, page.replace("old", "new"));
        assert_eq!(replace_section(&written, "a", "new\n")?, written);
        assert!(replace_section(page, "c", "new").is_err());
        Ok(())
    }
}
