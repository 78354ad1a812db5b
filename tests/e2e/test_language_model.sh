#!/bin/bash
# The template ai-inference with the real model and OpenAI's client, a model from a folder, and the royalty of a batch run.
# It downloads the model and some packages, and keeps them in the user's cache.
# usage: test_language_model.sh DIRECTORY with the programs
# examples: ai-inference
set -u
# shellcheck source=tests/e2e/images.sh
. "$(dirname "$0")/images.sh"
needs micromamba
model=HuggingFaceTB/SmolLM2-135M-Instruct question="What is the capital of France?"
cache=${XDG_CACHE_HOME:-$HOME/.cache}/dsdn-tests/model
with_packages() { PYTHONPATH=$cache/packages python3 "$@"; }
[ -d "$cache/packages" ] || python3 -m pip install --quiet --target "$cache/packages" openai huggingface_hub || exit 1
# Python refuses a socket's timeout of more than 24 days, which the settings for a mirror may ask for.
[ -e "$cache/weights/model.safetensors" ] || HF_HUB_ETAG_TIMEOUT=600 with_packages -c 'import sys, huggingface_hub as hub
hub.snapshot_download(sys.argv[1], local_dir=sys.argv[2], allow_patterns=["config.json", "tokenizer*", "model.safetensors"])' $model "$cache/weights" || exit 1
start_image_network "$1"

# ---- what is no model
echo text >notes.gguf
refuses 4 "not a GGUF file" dsdn run --public model:notes.gguf
refuses 2 "not a file, a folder" dsdn run --public model:./missing

# ---- a service
ends 0 dsdn init --template ai-inference chat
ends 0 dsdn deploy chat --public --yes --json
[ $failed = 0 ] || exit 1
url=$(jq -r .details.url out)
ends 0 with_packages chat/chat.py "$url" "$question"
says "The capital of France is Paris"
ends 0 dsdn secret set chat LLAMA_API_KEY=sesame
ends 1 with_packages chat/chat.py "$url" "$question"
says 401 err
OPENAI_API_KEY=sesame ends 0 with_packages chat/chat.py "$url" "$question"
says Paris

# ---- a batch run of another account's model
ends 0 dsdn market publish "model:$cache/weights" --name SmolLM2 --royalty 0.5 --yes --home "$dev/operator-2"
id=$(dsdn market models --json | jq -r '.details.list[0].id')
ends 0 dsdn run --public --model "$id" --json -- "$question"
holds '.details | (.output | startswith("The capital of France is Paris")) and .log == "" and (.workload | .mode == "fast" and (.nodes | length) == 1)'
has_earned() { dsdn market models --json | jq -e '.details.list[0].earned == "50000000"' >/dev/null || { nap 2 && false; }; }
await has_earned || fail "the model earned no royalty"
echo "$question" >prompt
ends 0 dsdn run --public --model "$id" --input prompt --env LLAMA_ARG_N_PREDICT=3
says "The capital of"
says "cut off" err
exit $failed
