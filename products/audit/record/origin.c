#include "products/audit/record/origin.h"

#include "adapters/primary.h"
#include "products/audit/decide/words.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/days.h"
#include "products/audit/heights/network.h"
#include "products/audit/heights/proof_source.h"
#include "products/audit/plan/ignored.h"
#include "log/archive.h"
#include "log/reading_key.h"

#include <inttypes.h>

int origin_check(const char *name, struct dsdn_error *error)
{
    if (celestia_named(name) || peers_named(name) || days_named(name) || is_directory(name) || is_regular(name)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "record requires celestia:URL, a ticket, a data directory, a folder or URL of days, or an archive, not \"%.80s\"", name);
}

/* ---- stored proofs ---- */

static int open_archive(struct origin *o, const char *name, struct proof_stream **stream, struct dsdn_error *error)
{
    int rc = dsdn_archive_open(&dsdn_io_system, name, 0, &o->archive, error);
    if (!rc) rc = dsdn_genesis_decode(&o->own_genesis, o->archive->genesis.bytes, o->archive->genesis.len, error);
    return rc ? rc : archive_stream_open(o->archive, stream, error);
}

/* A daemon's proofs are beside its log. */
static int open_directory(struct origin *o, const char *name, uint64_t from, struct proof_stream **stream, struct dsdn_error *error)
{
    char log[INPUT_DIR_MAX];
    struct dsdn_store *store = NULL;
    struct dsdn_source *batches = NULL;
    input_log_dir(name, log);
    (void)snprintf(o->proofs_dir, sizeof o->proofs_dir, "%s/../proofs", log);
    int rc = dsdn_store_open(log, NULL, &store, NULL, error);
    if (!rc) rc = dsdn_store_source(store, &batches, error);
    if (!rc) rc = dsdn_genesis_decode(&o->own_genesis, batches->genesis.bytes, batches->genesis.len, error);
    dsdn_source_close(batches);
    if (store) dsdn_store_close(store);
    return rc ? rc : store_stream_open(o->proofs_dir, from ? from : o->own_genesis.event.da_start, 0, stream, error);
}

static int open_stored(struct origin *o, const char *name, const struct dsdn_origin *skipped, struct dsdn_error *error)
{
    struct proof_stream *stream = NULL;
    struct proof_source_options options = {.options = &o->options, .genesis = &o->own_genesis, .start = skipped, .stops_early = true};
    const uint64_t from = skipped ? skipped->height : 0;
    int rc = days_named(name)     ? days_stream_open(name, &o->options, &o->own_genesis, &stream, error)
             : is_directory(name) ? open_directory(o, name, from, &stream, error)
                                  : open_archive(o, name, &stream, error);
    o->is_stored = true;
    o->genesis = &o->own_genesis;
    if (!rc && days_named(name)) days_stream_skip(stream, from);
    if (!rc) rc = celestia_anchor(&o->options, &o->own_genesis, &options.pin, error);
    if (rc) return proof_stream_close(stream), rc;
    rc = proof_source_open(&options, stream, &o->heights, error);
    o->place = (struct proofs_place){.options = &o->options, .genesis = &o->own_genesis, .archive = o->archive, .dir = o->proofs_dir};
    if (days_named(name)) o->place.days = name;
    if (o->heights) o->heights->linker = (struct linker){proof_source_link, &o->place};
    if (rc || o->heights) return rc;
    return dsdn_fail_at(error, DSDN_E_INCOMPLETE, name, DSDN_NO_OFFSET, "the source has no Celestia proofs from height %" PRIu64 " on",
                        from ? from : o->own_genesis.event.da_start);
}

/* ---- any source ---- */

static void trust(struct origin *o, const char *name, const struct dsdn_origin *known)
{
    const char *given = o->options.trusted_header;
    uint64_t height;
    uint8_t hash[32];
    if (given && (!dsdn_primary_read_pin(given, &height, hash) || height > known->height)) return;
    if (!given && peers_named(name) && peers_header_height(name) > known->height) return;
    (void)snprintf(o->trusted_header, sizeof o->trusted_header, "%" PRIu64 ":%s", known->height, HEX(known->hash));
    o->options.trusted_header = o->trusted_header;
}

int origin_open(struct origin *o, const struct audit_options *options, const struct dsdn_origin *known, bool skips, struct dsdn_error *error)
{
    const char *name = options->arguments.items[0];
    o->options = *options;
    o->options.state = NULL;
    if (known->height) trust(o, name, known);
    if (options->mirror.cnt && !days_named(name)) return refuse_ignored("--mirror", "a source other than a folder of days", error);
    int rc = celestia_named(name)                    ? node_source_open(name, &o->options, &o->heights, &o->genesis, error)
             : source_kind_of(name) == SOURCE_TICKET ? peers_source_open(name, &o->options, &o->heights, &o->genesis, error)
                                                     : open_stored(o, name, skips && known->height ? known : NULL, error);
    if (!rc) rc = require_genesis(options, o->genesis->hash, name, error);
    return rc ? rc : dsdn_reading_key_check(o->genesis, error);
}

void origin_close(struct origin *o)
{
    height_source_close(o->heights);
    dsdn_source_close(o->archive);
    dsdn_genesis_free(&o->own_genesis);
}
