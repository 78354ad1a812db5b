#include "products/compute/client/deploy/each/identity.h"

#include "client/local.h"
#include "roles/wasm/machine.h"
#include "products/compute/wasi/folder.h"

#include <stdlib.h>

static void add_count(struct dsdn_sha256 *sha, uint64_t count)
{
    uint8_t bytes[8];
    dsdn_store64(bytes, count);
    dsdn_sha256_update(sha, bytes, sizeof bytes);
}

static void add_bytes(struct dsdn_sha256 *sha, const void *bytes, size_t len)
{
    add_count(sha, len);
    if (len) dsdn_sha256_update(sha, bytes, len);
}

static void add_words(struct dsdn_sha256 *sha, const struct word_list *words)
{
    add_count(sha, words->cnt);
    for (size_t i = 0; i < words->cnt; i++) add_bytes(sha, words->items[i], strlen(words->items[i]));
}

static void add_image(struct dsdn_sha256 *sha, const struct image_run *run)
{
    const struct local_image *image = run->image;
    add_count(sha, (run->mode ? run->mode : run->defaults.mode) == DSDN_IMAGE_PREFERS_FAST);
    add_count(sha, image->layer_cnt);
    for (size_t i = 0; i < image->layer_cnt; i++) dsdn_sha256_update(sha, image->layers[i].hash, 32);
    add_words(sha, &image->command);
    add_words(sha, &image->default_arguments);
    add_words(sha, &image->environment);
    add_bytes(sha, image->folder, strlen(image->folder));
}

/* The envelope of a run whose seed and time are fixed. */
static int add_call(struct dsdn_sha256 *sha, const struct dsdn_run_options *o, struct dsdn_view input,
                    struct dsdn_error *error)
{
    struct dsdn_wasi_files files = {.bytes_max = DSDN_WASM_INPUT_MAX};
    struct dsdn_wasi_call call = {.arguments = o->arguments,
                                  .argument_cnt = o->argument_cnt,
                                  .environment = o->environment,
                                  .environment_cnt = o->environment_cnt,
                                  .input = input,
                                  .files = &files};
    uint8_t *envelope = NULL;
    size_t len = 0;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < o->folder_cnt; i++)
        rc = dsdn_wasi_folder_mount(&call, o->folders[i], NULL, error);
    if (!rc) rc = dsdn_wasi_envelope(&call, &envelope, &len, error);
    if (!rc) add_bytes(sha, envelope, len);
    free(envelope);
    dsdn_wasi_files_free(&files);
    return rc;
}

static void add_input(struct dsdn_sha256 *sha, const struct input_choice *choice)
{
    const struct bucket_input *input = choice->input;
    add_count(sha, choice->cnt);
    add_bytes(sha, choice->target, choice->target ? strlen(choice->target) : 0);
    for (size_t i = 0; i < choice->cnt; i++) {
        const struct listing_file *file = &input->files[choice->files ? choice->files[i] : choice->first + i];
        add_bytes(sha, file->path, strlen(file->path));
        dsdn_sha256_update(sha, file->version, sizeof file->version);
    }
}

int each_identity(const struct dsdn *a, const struct image_run *run, const struct dsdn_run_options *options,
                  const struct input_choice *inputs, size_t input_cnt, uint8_t hash[32],
                  struct dsdn_error *error)
{
    struct dsdn_view input = {options->input_bytes, options->input_len};
    uint8_t *bytes = NULL;
    struct dsdn_sha256 sha;
    int rc = DSDN_OK;
    if (options->input && !input.bytes) {
        rc = client_read_input(&a->options, client_input_path(options->input), DSDN_WASM_INPUT_MAX, &bytes,
                               &input.len, error);
        input.bytes = bytes;
    }
    dsdn_tag_init(&sha, "dsdn/each/identity/1");
    dsdn_sha256_update(&sha, a->key.secret, 32);
    add_image(&sha, run);
    add_count(&sha, options->nodes > 1 ? options->nodes : 0);
    if (!rc) rc = add_call(&sha, options, input, error);
    for (size_t i = 0; i < input_cnt; i++) add_input(&sha, &inputs[i]);
    dsdn_sha256_final(&sha, hash);
    free(bytes);
    return rc;
}
