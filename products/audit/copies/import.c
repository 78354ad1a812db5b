/* import.c: `import`: a file of the neutral bench format as a log. */
#include "products/audit/audit.h"
#include "products/audit/copies/log_output.h"
#include "products/audit/progress.h"

#include "roles/neutral/bench_file.h"

#include <fcntl.h>
#include <unistd.h>

#define PER_BATCH 256u /* events of a batch */

static int put_batch(void *self, const struct dsdn_view *batch, uint64_t sequence, uint32_t events,
                     struct dsdn_error *error)
{
    return log_output_make(self, *batch, sequence, events, error);
}

int audit_import(const struct audit_options *o, struct dsdn_error *error)
{
    const char *path = o->arguments.items[0];
    uint8_t header[NEUTRAL_FILE_HEADER];
    struct dsdn_genesis genesis = {0};
    struct dsdn_sign_key key;
    struct log_output out;
    int fd = -1;
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "import requires -o ARCHIVE or -o DIR/");
    int rc = dsdn_io_open(&dsdn_io_system, path, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_read_at(&dsdn_io_system, fd, header, sizeof header, 0, path, error);
    if (!rc && lseek(fd, NEUTRAL_FILE_HEADER, SEEK_SET) != NEUTRAL_FILE_HEADER)
        rc = dsdn_fail_at(error, DSDN_E_IO, path, DSDN_NO_OFFSET, "cannot seek in the bench file");
    if (!rc) {
        rc = neutral_genesis(header, &genesis, &key, error);
        if (rc) dsdn_error_at(error, path, 0);
    }
    if (!rc) rc = log_output_open(&out, o, &genesis, NULL, o->force, false, error);
    if (!rc) {
        uint32_t per_batch = o->per_batch ? (uint32_t)o->per_batch : PER_BATCH;
        progress_start(&out.progress, o, "importing", dsdn_load64(header + 16));
        rc = neutral_import(fd, path, header, &genesis, &key, per_batch, put_batch, &out, error);
        rc = log_output_made(&out, rc, error);
    }
    dsdn_sign_wipe(&key);
    dsdn_genesis_free(&genesis);
    close(fd);
    return rc;
}
