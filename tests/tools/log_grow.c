/* log_grow ARCHIVE DIR: appends to a log directory what the archive has behind its end, as a writer that
 * lives does: some batches at a time.  For the tests of --follow. */
#include "log/archive.h"
#include "log/batch.h"
#include "log/store.h"

#include <stdio.h>
#include <unistd.h>

#define BATCHES 10u /* between two syncs */

static int count_events(const struct dsdn_batch *batch, uint32_t *events, struct dsdn_error *error)
{
    const uint8_t *p = batch->body, *end = p + batch->header.body_len;
    struct dsdn_bundle bundle;
    int rc = DSDN_OK;
    for (*events = 0; !rc && p < end; *events += rc ? 0 : bundle.event_count)
        rc = dsdn_bundle_next(batch->bytes, &p, end, &bundle, error);
    return rc;
}

static int grow(struct dsdn_store *store, struct dsdn_source *from, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    int rc = DSDN_OK;
    for (unsigned cnt = 1; !rc && !(rc = dsdn_source_next(from, &buffer, &record, error)); cnt++) {
        struct dsdn_batch batch;
        uint32_t events;
        rc = dsdn_batch_decode(record.batch, record.len, &batch, error);
        if (!rc) rc = count_events(&batch, &events, error);
        if (!rc)
            rc = dsdn_store_append(store, record.batch, record.len, record.sequence, batch.hash, events, 0,
                                   error);
        if (!rc && cnt % BATCHES == 0) {
            rc = dsdn_store_sync(store, error);
            usleep(20000);
        }
    }
    dsdn_buffer_free(&buffer);
    return rc == DSDN_E_AGAIN ? dsdn_store_sync(store, error) : rc;
}

int main(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_store_options options = {.write = true};
    struct dsdn_store *store = NULL;
    struct dsdn_source *from = NULL;
    if (argc != 3) return 1;
    int rc = dsdn_archive_open(&dsdn_io_system, argv[1], 0, &from, &error);
    if (!rc) rc = dsdn_store_open(argv[2], &options, &store, NULL, &error);
    if (!rc) {
        struct dsdn_store_info info;
        dsdn_store_info(store, &info);
        rc = dsdn_source_seek(from, info.next_sequence, &error);
    }
    if (!rc) rc = grow(store, from, &error);
    if (rc) fprintf(stderr, "log_grow: %s\n", error.message);
    if (store) dsdn_store_close(store);
    dsdn_source_close(from);
    return rc != 0;
}
