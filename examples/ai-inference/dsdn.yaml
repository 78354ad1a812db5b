type: ai
