// The result of a command that can succeed with warnings.

/**
 * Builds a command's result, so that its text, JSON and exit code all reflect the same warnings.
 * @param {object} json
 * @param {string[]} lines
 * @param {string[]} warnings
 */
export function buildCommandResult(json, lines, warnings) {
  return {
    json: { ...json, warnings },
    text: [...lines, ...warnings.map((warning) => `warning: ${warning}`)].join("\n"),
    hasWarnings: warnings.length > 0,
  };
}
