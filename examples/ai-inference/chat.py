"""Streams a model's answer.  Usage: python3 chat.py URL QUESTION

It needs `pip install openai`.  If the service has the secret LLAMA_API_KEY, put the same value into OPENAI_API_KEY.
"""

import os
import sys
from urllib.parse import urlsplit

from openai import OpenAI  # type: ignore[import-not-found]


def connect(url: str) -> OpenAI:
    site = urlsplit(url)
    # Browsers and curl resolve the *.localhost names of a development network; Python may not.
    address = f"127.0.0.1:{site.port}" if (site.hostname or "").endswith(".localhost") else site.netloc
    key = os.environ.get("OPENAI_API_KEY", "none")
    return OpenAI(base_url=f"{site.scheme}://{address}/v1", api_key=key, default_headers={"Host": site.netloc})


def main(url: str, question: str) -> None:
    client = connect(url)
    model = client.models.list().data[0].id
    messages = [{"role": "user", "content": question}]
    for part in client.chat.completions.create(model=model, messages=messages, temperature=0, max_tokens=200, stream=True):
        print("".join(choice.delta.content or "" for choice in part.choices), end="", flush=True)
    print()


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2])
