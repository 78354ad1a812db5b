/* Refuses a container image that would unpack too large, before anything of it is unpacked. */
#include "products/compute/client/images/build.h"

#include "products/compute/client/images/oci_format.h"

#include <errno.h>
#include <fcntl.h>
#include <isa-l/igzip_lib.h>
#include <stdlib.h>
#include <unistd.h>

enum { LISTING_BYTES_MAX = 1 << 20, PIECE_BYTES = 256 << 10 };

struct inflating {
    struct inflate_state state;
    uint8_t in[PIECE_BYTES], out[PIECE_BYTES];
};

static int count_inflated(int fd, struct inflating *z, uint64_t *bytes, struct dsdn_error *error)
{
    struct inflate_state *state = &z->state;
    int rc = DSDN_OK;
    isal_inflate_init(state);
    state->crc_flag = ISAL_GZIP;
    while (!rc && state->block_state != ISAL_BLOCK_FINISH) {
        if (!state->avail_in) {
            const ssize_t len = read(fd, z->in, sizeof z->in);
            if (len <= 0) break;
            state->next_in = z->in;
            state->avail_in = (uint32_t)len;
        }
        state->next_out = z->out;
        state->avail_out = sizeof z->out;
        if (isal_inflate(state) != ISAL_DECOMP_OK) break;
        *bytes += sizeof z->out - state->avail_out;
        rc = build_check_size(*bytes, 0, error);
    }
    return rc;
}

/* Gives a lower bound much faster than tar, which also sees sparse files and counts entries. */
static int add_inflated(const char *work, const json_t *layer, uint64_t *bytes, struct dsdn_error *error)
{
    char path[PATH_MAX + 128];
    (void)snprintf(path, sizeof path, "%s/oci/blobs/sha256/%s", work, oci_descriptor_hash(layer));
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return dsdn_fail_errno(error, errno, "reading the image's layer %s", oci_descriptor_hash(layer));
    struct inflating *z = malloc(sizeof *z);
    const int rc =
        z ? count_inflated(fd, z, bytes, error) : dsdn_fail_errno(error, ENOMEM, "measuring the image");
    free(z);
    close(fd);
    return rc;
}

struct listing {
    struct dsdn_text lines; /* "-rw-r--r-- 0/0 SIZE ...", as far as they are not counted */
    uint64_t bytes, file_cnt;
};

/* tar prints a file's size before it reads the content, so one huge file is refused at once. */
static int watch_listing(void *self, pid_t pid, struct dsdn_error *error)
{
    struct listing *l = self;
    char *line = l->lines.bytes;
    int rc = l->lines.failed ? dsdn_fail(error, DSDN_E_MALFORMED, "a file name in the image is too long")
                             : DSDN_OK;
    (void)pid;
    if (!line) return rc;
    for (char *end; !rc && (end = strchr(line, '\n')); line = end + 1) {
        const char *group = line + strcspn(line, "/\n");
        const long long size = strtoll(group + strcspn(group, " \n"), NULL, 10);
        l->bytes += size > 0 ? (uint64_t)size : 0;
        rc = build_check_size(l->bytes, ++l->file_cnt, error);
    }
    l->lines.len = strlen(line);
    memmove(l->lines.bytes, line, l->lines.len + 1);
    return rc;
}

/* Whether a layer is valid is for umoci to say: it accepts archives without an end marker, which tar does
 * not. */
static int list_layers(const struct image_builder *b, const char *work, const json_t *layers,
                       struct dsdn_error *error)
{
    struct listing listing = {0};
    struct dsdn_text ignored;
    int rc = DSDN_OK, status;
    dsdn_text_init(&listing.lines, LISTING_BYTES_MAX, 0);
    dsdn_text_init(&ignored, 0, 0);
    for (size_t i = 0; !rc && i < json_array_size(layers); i++) {
        char blob[128];
        (void)snprintf(blob, sizeof blob, "oci/blobs/sha256/%s",
                       oci_descriptor_hash(json_array_get(layers, i)));
        const struct subprocess tar = {.arguments = WORDS("tar", "--numeric-owner", "-tvf", blob),
                                       .environment = WORDS("LC_ALL=C", "TAR_OPTIONS="),
                                       .folder = work,
                                       .output = &listing.lines,
                                       .messages = &ignored,
                                       .watch = watch_listing,
                                       .self = &listing};
        rc = subprocess_run(b->options, &tar, &status, error);
    }
    dsdn_text_free(&listing.lines);
    dsdn_text_free(&ignored);
    return rc;
}

int build_measure_layers(const struct image_builder *b, const char *work, const json_t *layers,
                         struct dsdn_error *error)
{
    uint64_t bytes = 0;
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < json_array_size(layers); i++)
        rc = add_inflated(work, json_array_get(layers, i), &bytes, error);
    return rc ? rc : list_layers(b, work, layers, error);
}
