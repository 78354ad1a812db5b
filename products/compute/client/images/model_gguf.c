/* Checks that a file is a whole model in the GGUF format.  Its metadata, which precedes the weights, is a
 * list of keys with typed values.  Only the number of parts matters here; llama.cpp judges the rest. */
#include "products/compute/client/images/model.h"

#include <errno.h>
#include <stdio.h>

enum { TYPE_STRING = 8, TYPE_ARRAY = 9, METADATA_BYTES_MAX = 1 << 28 };

static const char parts_key[] = "split.count";

struct reader {
    FILE *file;
    uint64_t position;
    bool failed;
};

static uint64_t read_number(struct reader *r, size_t len)
{
    uint8_t bytes[8] = {0};
    r->position += len;
    r->failed = r->failed || r->position > METADATA_BYTES_MAX || fread(bytes, 1, len, r->file) != len;
    return r->failed ? 0 : dsdn_load64(bytes);
}

/* Reading is faster than seeking, because most strings are tokens. */
static bool read_string_is(struct reader *r, const char *expected)
{
    uint64_t len = read_number(r, sizeof len);
    bool equal = len == strlen(expected);
    for (uint64_t i = 0; i < len && !r->failed; i++) {
        const uint64_t byte = read_number(r, 1);
        equal = equal && byte == (uint8_t)expected[i];
    }
    return equal;
}

/* Returns the bits of a number, or 0.  llama.cpp accepts no arrays within arrays. */
static uint64_t read_item(struct reader *r, uint64_t type)
{
    static const uint8_t sizes[] = {1, 1, 2, 2, 4, 4, 4, 1, 0, 0, 8, 8, 8};
    if (type < sizeof sizes && sizes[type]) return read_number(r, sizes[type]);
    if (type == TYPE_STRING)
        (void)read_string_is(r, "");
    else
        r->failed = true;
    return 0;
}

static uint64_t read_value(struct reader *r)
{
    uint64_t type = read_number(r, sizeof(uint32_t));
    if (type != TYPE_ARRAY) return read_item(r, type);
    type = read_number(r, sizeof(uint32_t));
    for (uint64_t left = read_number(r, sizeof left); left && !r->failed; left--) (void)read_item(r, type);
    return 0;
}

/* Returns 0 if the metadata does not say. */
static uint64_t count_parts(struct reader *r)
{
    (void)read_number(r, sizeof(uint32_t)); /* the version */
    (void)read_number(r, sizeof(uint64_t)); /* the number of tensors */
    for (uint64_t left = read_number(r, sizeof left); left && !r->failed; left--) {
        const bool found = read_string_is(r, parts_key);
        const uint64_t value = read_value(r);
        if (found) return value;
    }
    return 0;
}

int model_check_gguf(const char *path, struct dsdn_error *error)
{
    struct reader r = {.file = fopen(path, "rbe")};
    if (!r.file) return dsdn_fail_errno(error, errno, "%s", path);
    const bool is_gguf = read_number(&r, strlen("GGUF")) == dsdn_load32((const uint8_t *)"GGUF");
    const uint64_t parts = is_gguf ? count_parts(&r) : 0;
    (void)fclose(r.file);
    if (!is_gguf)
        return dsdn_fail(error, DSDN_E_FORMAT,
                         "%.200s is not a GGUF file; for safetensors, name the model's folder", path);
    if (parts <= 1) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_FORMAT,
                     "%.200s is one of %llu parts of a model; join them with `llama-gguf-split --merge`, and "
                     "name the result",
                     path, (unsigned long long)parts);
}
