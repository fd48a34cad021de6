name: Something does not work
description: Report a fault in the code or in a guide.
body:
  - type: markdown
    attributes:
      value: |
        Do not report a security weakness here: SECURITY.md says how to do that.
        Do not paste a token, a store or a move file. They contain keys.
  - type: textarea
    id: steps
    attributes:
      label: What did you do?
      description: The commands or the smallest program that shows the fault.
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: What happened, and what did you expect?
      description: Include the error's code and message. For a deployment, add the output of `npx conclave check URL`.
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: Conclave's version, your browser or runtime, and your operating system.
    validations:
      required: true
  - type: dropdown
    id: backend
    attributes:
      label: Where does the backend run?
      options:
        - On my own computer, for development
        - On Cloudflare
        - On my own server
        - I do not know, or it does not matter
    validations:
      required: true
