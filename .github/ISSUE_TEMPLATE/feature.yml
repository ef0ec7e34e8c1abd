name: Feature request
description: Millrace lacks something that you need.
labels: [enhancement]
body:
  - type: textarea
    id: goal
    attributes:
      label: What do you want to do?
      description: Describe the task, and how you do it today.
    validations:
      required: true
  - type: textarea
    id: elsewhere
    attributes:
      label: Does Kafka or another system offer it?
      description: Name the KIP, setting or connector if you know it.
