name: Bug report
description: Millrace does something wrong. For a vulnerability, follow SECURITY.md instead.
labels: [bug]
body:
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Say first if records were lost, repeated or changed.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: How can we reproduce it?
      description: Commands that work on `millrace dev` are the most helpful.
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `millrace --version`, your operating system, and your client library with its version.
    validations:
      required: true
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: >-
        Attach the file of `millrace debug-bundle`, or the output of `millrace doctor` if the broker does not start. The bundle has no
        records or passwords, but it has addresses and the names of topics, groups and users.
