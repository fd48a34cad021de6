name: Something is missing
description: Propose a feature, or ask a question that the guides do not answer.
body:
  - type: textarea
    id: goal
    attributes:
      label: What do you want to do?
      description: Describe your app and the task. docs/status.md lists what is not built yet.
    validations:
      required: true
  - type: textarea
    id: tried
    attributes:
      label: What have you tried, and what would help?
