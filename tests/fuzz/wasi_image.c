/* Images of /data: every path of an accepted image stays inside its folder, and packing its files gives the same bytes. */
#include "tests/fuzz/fuzz.h"

#include "products/compute/runtimes/image/job.h"
#include "products/compute/wasi/image.h"

static int collect(void *files, const struct dsdn_wasi_file *file, struct dsdn_error *error)
{
    char path[DSDN_WASI_PATH_MAX + 2];
    CHECK(strlen(file->path) < DSDN_WASI_PATH_MAX);
    snprintf(path, sizeof path, "/%s/", file->path);
    CHECK(!strstr(path, "//") && !strstr(path, "/./") && !strstr(path, "/../"));
    CHECK_OK(dsdn_wasi_files_add(files, file, error), error);
    return DSDN_OK;
}

/* The same bytes as what follows the version in the envelope of an image's run. */
static void as_envelope(const uint8_t *data, size_t size)
{
    static const uint8_t head[12] = DSDN_WASI_ENVELOPE_MAGIC "\1";
    static struct dsdn_guest_window window;
    uint8_t *input = malloc(sizeof head + size);
    CHECK(input);
    memcpy(mempcpy(input, head, sizeof head), data, size);
    const struct dsdn_run_spec spec = {.input = {input, sizeof head + size}, .memory_bytes = 2, .disk_bytes = 1};
    if (dsdn_job_write(&spec, &window, NULL) == DSDN_OK)
        CHECK((uint64_t)window.job.argument_cnt + window.job.environment_cnt + window.job.files_len + window.job.stdin_len < size);
    free(input);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dsdn_wasi_files files = {.bytes_max = 1 << 20};
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint8_t *image = NULL;
    size_t len = 0;
    as_envelope(data, size);
    if (dsdn_wasi_image_read((struct dsdn_view){data, size}, collect, &files, &error)) {
        CHECK(error.code == DSDN_E_MALFORMED && !files.cnt);
        return 0;
    }
    CHECK_OK(dsdn_wasi_image_pack(&files, DSDN_WASI_BLOCK, &image, &len, &error), &error);
    CHECK(len <= size && (!len || memcmp(image, data, len) == 0));
    while (len < size) CHECK(!data[len++]);
    free(image);
    dsdn_wasi_files_free(&files);
    return 0;
}
