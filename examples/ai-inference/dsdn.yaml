type: ai
model: HuggingFaceTB/SmolLM2-135M-Instruct
