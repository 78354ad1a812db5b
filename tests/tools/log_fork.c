/* log_fork DIR SEQUENCE: rolls a log directory back to before a batch and goes on there on another branch: an
 * empty batch in its place, then all that followed but the last one, chained anew.  The log must come from
 * `generate --seed 1`, whose sequencer signs them.  For test_mirror.sh. */
#include "log/batch.h"
#include "log/store.h"
#include "roles/generator/model.h"

#include <stdio.h>
#include <stdlib.h>

enum { BATCHES = 4096 };

struct kept {
    uint8_t *bytes;
    size_t len;
    uint32_t events;
};

static int count_events(const struct dsdn_batch *batch, uint32_t *events, struct dsdn_error *error)
{
    const uint8_t *p = batch->body, *end = p + batch->header.body_len;
    struct dsdn_bundle bundle;
    int rc = DSDN_OK;
    for (*events = 0; !rc && p < end; *events += rc ? 0 : bundle.event_count)
        rc = dsdn_bundle_next(batch->bytes, &p, end, &bundle, error);
    return rc;
}

static int keep(struct dsdn_store *store, uint64_t sequence, struct kept *kept, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_batch batch;
    int rc = dsdn_store_read(store, sequence, &buffer, &record, error);
    if (!rc) rc = dsdn_batch_decode(record.batch, record.len, &batch, error);
    if (!rc) rc = count_events(&batch, &kept->events, error);
    if (!rc && !(kept->bytes = malloc(record.len))) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory");
    if (!rc) memcpy(kept->bytes, record.batch, kept->len = record.len);
    dsdn_buffer_free(&buffer);
    return rc;
}

static int append(struct dsdn_store *store, struct kept *k, bool empty, struct dsdn_error *error)
{
    struct dsdn_store_info info;
    struct dsdn_header header;
    struct dsdn_sign_key sequencer;
    uint8_t hash[32];
    dsdn_store_info(store, &info);
    int rc = dsdn_header_decode(k->bytes, k->len, &header, error);
    if (rc) return rc;
    memcpy(header.prev, info.head, 32);
    if (empty) {
        header.bundle_count = header.body_len = 0;
        dsdn_body_hash(NULL, 0, header.body_hash);
        k->len = DSDN_BATCH_FIXED_LEN;
        k->events = 0;
    }
    dsdn_header_encode(&header, k->bytes);
    generator_key(1, KEY_COORDINATOR, 0, &sequencer);
    dsdn_batch_message(k->bytes, hash);
    dsdn_sign(&sequencer, hash, k->bytes + DSDN_HEADER_LEN);
    dsdn_batch_hash(k->bytes, hash);
    return dsdn_store_append(store, k->bytes, k->len, header.sequence, hash, k->events, 0, error);
}

static int fork_at(struct dsdn_store *store, uint64_t sequence, struct dsdn_error *error)
{
    static struct kept kept[BATCHES];
    struct dsdn_store_info info;
    dsdn_store_info(store, &info);
    size_t cnt = info.next_sequence > sequence ? (size_t)(info.next_sequence - sequence) : 0;
    if (!cnt || cnt > BATCHES) return dsdn_fail(error, DSDN_E_USAGE, "%zu batches to replace", cnt);
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < cnt; i++) rc = keep(store, sequence + i, &kept[i], error);
    if (!rc) rc = dsdn_store_cut(store, sequence, error);
    for (size_t i = 0; !rc && i < cnt - (cnt > 1); i++) rc = append(store, &kept[i], i == 0, error);
    for (size_t i = 0; i < cnt; i++) free(kept[i].bytes);
    return rc ? rc : dsdn_store_sync(store, error);
}

int main(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_store_options options = {.write = true};
    struct dsdn_store *store = NULL;
    if (argc != 3) return 1;
    int rc = dsdn_store_open(argv[1], &options, &store, NULL, &error);
    if (!rc) rc = fork_at(store, strtoull(argv[2], NULL, 10), &error);
    if (rc) fprintf(stderr, "log_fork: %s\n", error.message);
    if (store) dsdn_store_close(store);
    return rc != 0;
}
