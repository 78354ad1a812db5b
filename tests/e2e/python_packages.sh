# shellcheck shell=bash
# python_packages.sh: packages and a model for tests of Python jobs.  They are downloaded once, into the cache of whoever runs the test,
# and from then on no test needs a network.  Native runs use Debian's interpreter.  `dsdn` must be in PATH.

python_cache=${XDG_CACHE_HOME:-$HOME/.cache}/dsdn-tests/python

pip_quietly() { PIP_ROOT_USER_ACTION=ignore /usr/bin/python3 -m pip "$1" --quiet --only-binary :all: "${@:2}"; }

# with_wheels PACKAGE...: `native` has them, and pip, and so `dsdn run`, takes the same versions for the base from the cache.
with_wheels() {
    local name="$*" folder base pinned
    folder=$python_cache/${name// /-}
    base=$(dsdn image build python --json | jq -er '.details.images[0].platform | capture("python=(?<v>3[.][0-9]+)").v') || return 1
    [ -d "$folder/site" ] || pip_quietly install --no-warn-conflicts --target "$folder/site" "$@" || return 1
    if [ ! -e "$folder/complete-$base" ]; then
        mapfile -t pinned < <(/usr/bin/python3 -m pip list --format freeze --path "$folder/site")
        pip_quietly download --python-version "$base" --no-deps --dest "$folder/wheels" "${pinned[@]}" || return 1
        touch "$folder/complete-$base"
    fi
    export PIP_NO_INDEX=1 PIP_FIND_LINKS=$folder/wheels
    native_site=$folder/site
}
native() { PYTHONPATH=$native_site /usr/bin/python3 "$@"; }

# The packages of the chapter on embeddings, and all-MiniLM-L6-v2 in $minilm.
with_minilm() {
    minilm=$python_cache/minilm
    with_wheels numpy onnxruntime tokenizers || return 1
    [ -e "$minilm/tokenizer.json" ] && [ -e "$minilm/onnx/model.onnx" ] && return
    native -c 'import sys, huggingface_hub as hub
for name in "onnx/model.onnx", "tokenizer.json": hub.hf_hub_download("Xenova/all-MiniLM-L6-v2", name, local_dir=sys.argv[1])' "$minilm"
}

# write_measurements FOLDER DAYS ROWS: the data of the chapter on analysis.  It prints what that chapter's script must write.
write_measurements() {
    mkdir -p "$1" && native - "$@" <<'END'
import sys, numpy as np
means = []
for day in range(int(sys.argv[2])):
    readings = np.random.default_rng(day).normal(day, 1, (int(sys.argv[3]), 8))
    np.save(f"{sys.argv[1]}/{day:03}.npy", readings)
    means.append(readings.mean(axis=0))
np.savetxt(sys.stdout, means, fmt="%.6f", delimiter=",")
END
}

# write_documents FOLDER COUNT: texts of 50 to 110 words from the manual's own vocabulary, the same each time.
write_documents() {
    /usr/bin/python3 - "$@" "${tests_folder:?}/../docs/guide/concepts.md" <<'END'
import pathlib, random, re, sys
folder, words = pathlib.Path(sys.argv[1]), re.findall(r"[A-Za-z]+", open(sys.argv[3]).read())
folder.mkdir(exist_ok=True)
for n in range(int(sys.argv[2])):
    dice = random.Random(n)
    start = dice.randrange(len(words) - 110)
    (folder / f"{n:05}.txt").write_text(f"Document {n}. " + " ".join(words[start : start + dice.randint(50, 110)]) + "\n")
END
}
