#include "products/audit/derive/source.h"

#include "adapters/avail.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/day_copy.h"
#include "log/archive.h"
#include "log/batch.h"
#include "log/reading_key.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

bool genesis_on_celestia(const struct dsdn_genesis *genesis)
{
    return genesis->event.da_chain_id.len && !dsdn_avail_genesis(genesis);
}

int input_check_key(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    const int rc = dsdn_reading_key_check(genesis, error);
    in->untouched = rc != DSDN_OK;
    return rc;
}

struct proven input_proven(const struct input *in)
{
    const uint64_t first = in->source ? in->source->first : 0;
    return (struct proven){.kind = in->kind == INPUT_DA ? PROVEN_NETWORK : in->kind == INPUT_LOG ? PROVEN_DIRECTORY
                                 : in->kind == INPUT_FIXTURE ? PROVEN_STORY : PROVEN_ARCHIVE,
                           .da = in->da,
                           .base = {.kind = first ? BASE_TRUSTED_STATE : BASE_GENESIS, .next = first},
                           .first = first,
                           .unverified = in->source ? in->source->unverified : NULL,
                           .on_celestia = genesis_on_celestia(&in->genesis),
                           .derived = in->derived,
                           .saved = in->options && in->options->state};
}

void input_log_dir(const char *name, char dir[INPUT_DIR_MAX])
{
    static const char *const inside[] = {"log", "follow/log", "coordinator/log"}; /* a daemon, a home, `dsdn dev` */
    for (size_t i = 0; i < sizeof inside / sizeof *inside; i++) {
        snprintf(dir, INPUT_DIR_MAX, "%.4000s/%s", name, inside[i]);
        if (is_regular(DSDN_FILE_IN(dir, "genesis.bin"))) return;
    }
    snprintf(dir, INPUT_DIR_MAX, "%s", name);
}

bool input_proofs_dir(const struct input *in, char dir[INPUT_DIR_MAX])
{
    if (in->kind != INPUT_LOG || in->temporary) return false;
    snprintf(dir, INPUT_DIR_MAX, "%.4000s/../log", in->dir); /* another name is no daemon's log */
    struct stat own, named;
    if (stat(in->dir, &own) != 0 || stat(dir, &named) != 0 || own.st_ino != named.st_ino) return false;
    snprintf(dir, INPUT_DIR_MAX, "%.4000s/../proofs", in->dir);
    if (!is_directory(dir)) snprintf(dir, INPUT_DIR_MAX, "%.4000s/proofs", in->name);
    return is_directory(dir);
}

void input_drop_followed(struct input *in)
{
    dsdn_engine_free(in->followed);
    in->followed = NULL;
}

void input_close(struct input *in)
{
    conduct_free(&in->conduct);
    free(in->votes);
    in->votes = NULL;
    if (!in->name) return;
    input_drop_followed(in);
    dsdn_genesis_free(&in->genesis);
    dsdn_source_close(in->source);
    dsdn_source_close(in->stored);
    day_copy_free(in->day_copy);
    verified_free(&in->verified);
    if (in->store) dsdn_store_close(in->store);
    if (in->fd >= 0) close(in->fd);
    if (in->temporary) temporary_remove(in->dir);
    free(in->da);
    *in = (struct input){.fd = -1};
}

/* A store knows only the part of the log that was there when it was opened. */
static int check_grown(const struct input *in, struct dsdn_error *error)
{
    struct dsdn_store *now;
    uint64_t records;
    int rc = dsdn_store_open(in->dir, &(struct dsdn_store_options){.no_index = true}, &now, NULL, error);
    if (rc) return rc;
    rc = dsdn_store_verify(now, &records, error);
    dsdn_store_close(now);
    return rc;
}

int input_check(struct input *in, struct dsdn_error *error)
{
    uint64_t records;
    if (in->store) return in->options->follow ? check_grown(in, error) : dsdn_store_verify(in->store, &records, error);
    return in->kind == INPUT_ARCHIVE || (in->kind == INPUT_STREAM && in->temporary)
               ? dsdn_archive_check(input_stored(in), error)
               : DSDN_OK;
}

int input_batch_header(const struct input *in, uint64_t sequence, struct dsdn_header *header, uint8_t hash[32], struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    int rc = dsdn_source_seek(in->source, sequence, error);
    if (!rc) rc = dsdn_source_next(in->source, &buffer, &record, error);
    if (!rc) rc = dsdn_record_check(&record, error);
    if (!rc) rc = verified_check(&in->verified, sequence, &record, error);
    if (!rc) rc = dsdn_header_decode(record.batch, record.len, header, error);
    if (!rc) dsdn_batch_hash(record.batch, hash);
    dsdn_buffer_free(&buffer);
    return rc;
}

int input_batch_hash(const struct input *in, uint64_t sequence, uint8_t hash[32], struct dsdn_error *error)
{
    return input_batch_header(in, sequence, &(struct dsdn_header){0}, hash, error);
}
