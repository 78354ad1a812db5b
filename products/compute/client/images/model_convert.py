"""Writes a language model as one GGUF file for llama.cpp.

Usage: model_convert.py SOURCE OUTPUT MAX_BYTES

SOURCE is the absolute path of a folder, or OWNER/NAME[/FILE.gguf][@REVISION] on the model hub.  A GGUF file is used as it is.
Safetensors weights of the Llama architecture are quantized to 8 bits.  No code of the model is run.
"""

import fnmatch
import importlib
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

# The client installs these when a model is first needed.
gguf = importlib.import_module("gguf")
hub = importlib.import_module("huggingface_hub")
numpy = importlib.import_module("numpy")

WEIGHTS = "model*.safetensors"
SETTINGS = ["config.json", "tokenizer.json", "tokenizer_config.json", "chat_template.jinja"]
# llama.cpp has a name for each way of splitting text before the merges.
PRE_TOKENIZERS = {("Digits", "ByteLevel"): "smollm", ("ByteLevel",): "gpt-2"}
STORED_TYPES = {"BF16": "<u2", "F16": "<f2", "F32": "<f4"}
QUANTIZED_BLOCK = 32
GGUF_PART = re.compile(r"-\d{5}-of-(?!00001)\d{5}\.gguf$")


class Refused(Exception):
    pass


def unsupported(what: str) -> Refused:
    return Refused(f"{what} cannot be converted here.  Name a GGUF file; convert_hf_to_gguf.py of llama.cpp makes one")


def choose_files(sizes: dict[str, int], max_bytes: int) -> list[str]:
    """Returns one GGUF file, or else the weights and their settings."""
    ready = sorted(name for name in sizes if name.endswith(".gguf"))
    whole = [name for name in ready if not GGUF_PART.search(name)]
    if ready and not whole:
        raise Refused("it is split into several GGUF files; join them with `llama-gguf-split --merge`, and name the result")
    if len(ready) > 1:
        raise Refused(f"it has {len(ready)} GGUF files; name one, by appending /{whole[0]} for example")
    weights = ready or sorted(fnmatch.filter(sizes, WEIGHTS))
    if not weights:
        raise Refused("it has neither a GGUF file nor model.safetensors")
    size = sum(sizes[name] for name in weights) // (1 if ready else 2)
    if size > max_bytes:
        raise Refused(f"it would take {size >> 20} MiB, and the limit is {max_bytes >> 20}")
    return ready or weights + [name for name in SETTINGS if name in sizes]


def download(source: str, max_bytes: int) -> list[Path]:
    path, _, revision = source.partition("@")
    owner, name, *rest = path.split("/")
    repository, wanted = f"{owner}/{name}", "/".join(rest)
    try:
        info = hub.model_info(repository, revision=revision or None, files_metadata=True)
        sizes = {file.rfilename: file.size or 0 for file in info.siblings if wanted in ("", file.rfilename)}
        return [Path(hub.hf_hub_download(repository, file, revision=info.sha)) for file in choose_files(sizes, max_bytes)]
    except Refused:
        raise
    except Exception as error:
        raise Refused(f"it is not a file or folder, and the model hub did not supply it: {' '.join(str(error).split())}") from error


def read_json(path: Path) -> Any:
    return json.loads(path.read_text(encoding="utf-8-sig"))


def add_architecture(writer: Any, config: dict[str, Any]) -> None:
    rope = config.get("rope_parameters") or config
    if config.get("model_type") != "llama" or config.get("hidden_act", "silu") != "silu":
        raise unsupported(f"the architecture {config.get('model_type')}")
    if config.get("rope_scaling") or rope.get("rope_type", "default") != "default":
        raise unsupported("a model with RoPE scaling")
    heads = config["num_attention_heads"]
    head_size = config.get("head_dim") or config["hidden_size"] // heads
    writer.add_block_count(config["num_hidden_layers"])
    writer.add_context_length(config["max_position_embeddings"])
    writer.add_embedding_length(config["hidden_size"])
    writer.add_feed_forward_length(config["intermediate_size"])
    writer.add_head_count(heads)
    writer.add_head_count_kv(config.get("num_key_value_heads", heads))
    writer.add_key_length(head_size)
    writer.add_value_length(head_size)
    writer.add_rope_dimension_count(head_size)
    writer.add_rope_freq_base(rope.get("rope_theta", 10000))
    writer.add_layer_norm_rms_eps(config["rms_norm_eps"])
    writer.add_file_type(gguf.LlamaFileType.MOSTLY_Q8_0)


def add_tokenizer(writer: Any, folder: Path, size: int) -> None:
    tokenizer = read_json(folder / "tokenizer.json")
    splitter = tokenizer.get("pre_tokenizer") or {}
    steps = tuple(step.get("type") for step in splitter.get("pretokenizers", [splitter]))
    if tokenizer["model"]["type"] != "BPE" or tokenizer.get("normalizer") or steps not in PRE_TOKENIZERS:
        raise unsupported("its tokenizer")
    tokens, types = [f"[PAD{number}]" for number in range(size)], [gguf.TokenType.UNUSED] * size
    for text, number in tokenizer["model"]["vocab"].items():
        tokens[number], types[number] = text, gguf.TokenType.NORMAL
    for token in tokenizer.get("added_tokens", []):
        tokens[token["id"]] = token["content"]
        types[token["id"]] = gguf.TokenType.CONTROL if token["special"] else gguf.TokenType.USER_DEFINED
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre(PRE_TOKENIZERS[steps])
    writer.add_token_list(tokens)
    writer.add_token_types(types)
    gguf.SpecialVocab(folder, load_merges=True).add_to_gguf(writer, quiet=True)


def read_tensors(path: Path) -> Iterator[tuple[str, Any]]:
    """Yields 32-bit floats.  NumPy lacks bfloat16, so the safetensors package would need PyTorch."""
    content = numpy.memmap(path, mode="r")
    start = 8 + int.from_bytes(content[:8].tobytes(), "little")
    if start > len(content):
        raise Refused(f"{path.name} is cut short, or is a pointer of Git LFS")
    for name, entry in sorted(json.loads(content[8:start].tobytes()).items()):
        if name == "__metadata__" or name.endswith(".inv_freq"):
            continue
        if entry["dtype"] not in STORED_TYPES:
            raise unsupported(f"a tensor of the type {entry['dtype']}")
        begin, end = entry["data_offsets"]
        if start + end > len(content):
            raise Refused(f"{path.name} is cut short")
        values = numpy.frombuffer(content[start + begin : start + end], STORED_TYPES[entry["dtype"]])
        if entry["dtype"] == "BF16":
            values = (values.astype("<u4") << 16).view("<f4")
        yield name, values.astype("<f4", copy=False).reshape(entry["shape"])


def interleave_halves(values: Any, heads: int) -> Any:
    """The hub's models rotate row i of a head with row i of its second half; llama.cpp rotates neighbours."""
    order = numpy.arange(len(values)).reshape(heads, 2, -1).transpose(0, 2, 1)
    return values[order.ravel()]


def add_tensors(writer: Any, path: Path, config: dict[str, Any]) -> None:
    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
    heads, quantized = config["num_attention_heads"], gguf.GGMLQuantizationType.Q8_0
    rotated = {"q_proj": heads, "k_proj": config.get("num_key_value_heads", heads)}
    for name, stored in read_tensors(path):
        target = names.get_name(name, try_suffixes=(".weight", ".bias"))
        if not target:
            raise unsupported(f"the tensor {name}")
        role = name.split(".")[-2]
        values = interleave_halves(stored, rotated[role]) if role in rotated else stored
        if values.ndim == 2 and values.shape[1] % QUANTIZED_BLOCK == 0:
            writer.add_tensor(target, gguf.quantize(values, quantized), raw_dtype=quantized)
        else:
            writer.add_tensor(target, values)


def convert(files: list[Path], output: Path) -> None:
    folder = files[0].parent
    config = read_json(folder / "config.json")
    writer = gguf.GGUFWriter(output, "llama")
    add_architecture(writer, config)
    add_tokenizer(writer, folder, config["vocab_size"])
    for path in files:
        if path.match(WEIGHTS):
            add_tensors(writer, path, config)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def main(source: str, output: Path, max_bytes: int) -> None:
    folder = Path(source)
    if folder.is_absolute():
        sizes = {path.name: path.stat().st_size for path in folder.iterdir() if path.is_file()}
        files = [folder / name for name in choose_files(sizes, max_bytes)]
    else:
        files = download(source, max_bytes)
    if files[0].suffix == ".gguf":
        output.symlink_to(files[0])
    else:
        convert(files, output)


if __name__ == "__main__":
    try:
        main(sys.argv[1], Path(sys.argv[2]), int(sys.argv[3]))
    except (Refused, OSError) as error:
        sys.exit(str(error))
    except (LookupError, TypeError, ValueError) as error:
        sys.exit(f"its settings or weights are malformed: {error!r}")
