/* ledger_log ARCHIVE SEED EVENTS MOST MODULE...: writes a ledger of random events, with 1 to MOST in a
 * transaction.
 *
 * The first module founds the ledger, and the others are published at even distances.  The events depend only
 * on the seed and the schemas, so different builds of one catalogue get the same.  Most values are small, so
 * that events meet each other's rows. */
#include "log/archive.h"
#include "log/random_event.h"
#include "sinks/exec/ledger_module.h"
#include "statemachine/rules.h"
#include "views/catalogue_load.h"

#include <stdio.h>
#include <stdlib.h>

enum { USERS = 200, SMALL = 40, BATCH_EVENTS = 250, FIRST_MODULE = 5 };

static struct dsdn_error error = DSDN_ERROR_INIT;
static struct dsdn_random dice;
static struct dsdn_sign_key sequencer, users[USERS];
static uint64_t nonces[USERS];
static struct dsdn_header header = {.time_ms = 1767225600000};
static struct dsdn_batch_builder *builder;
static struct dsdn_archive_writer *archive;

static void must(int rc)
{
    if (!rc) return;
    fprintf(stderr, "ledger_log: %s\n", error.message);
    exit(1);
}

static uint32_t below(uint32_t n)
{
    return (uint32_t)dsdn_random_below(&dice, n);
}

/* What the fields of an event point to.  A signature is that of the last address, over the last hash. */
struct values {
    const struct dsdn_sign_key *signer;
    const uint8_t *digest;
    uint8_t signature[64];
};

static void make_plausible(const struct dsdn_field *field, void *value, struct values *v)
{
    static const char *const words[] = {"tea", "teak", "größe", "12345678", ""};
    const char *word = words[below(sizeof words / sizeof *words)];
    uint8_t small = (uint8_t)below(SMALL);
    switch (field->kind) {
    case DSDN_K_u8: *(uint8_t *)value = small; break;
    case DSDN_K_u16: *(uint16_t *)value = small; break;
    case DSDN_K_u32: *(uint32_t *)value = small; break;
    case DSDN_K_u64: *(uint64_t *)value = small; break;
    case DSDN_K_i32: *(int32_t *)value = small - SMALL / 2; break;
    case DSDN_K_i64: *(int64_t *)value = small - SMALL / 2; break;
    case DSDN_K_str:
        *(struct dsdn_view *)value = (struct dsdn_view){(const uint8_t *)word, strlen(word)};
        break;
    case DSDN_K_hash: v->digest = *(const uint8_t **)value; break;
    case DSDN_K_addr:
        v->signer = &users[below(USERS)];
        *(const uint8_t **)value = v->signer->public_key;
        break;
    case DSDN_K_sig:
        if (v->signer && v->digest) dsdn_sign(v->signer, v->digest, v->signature);
        *(const uint8_t **)value = v->signature;
        break;
    default: break;
    }
}

static void add_event(const struct dsdn_event_table *events)
{
    uint32_t built_in = dsdn_ledger_catalogue.events->event_cnt, len;
    const struct dsdn_event_desc *desc = &events->events[built_in + below(events->event_cnt - built_in)];
    uint8_t version = (uint8_t)(1 + below(desc->version)), extreme[1024], payload[2048];
    _Alignas(8) uint8_t event[DSDN_EVENT_STRUCT_MAX];
    struct values values = {0};
    must(dsdn_random_payload(&dice, desc, version, extreme, sizeof extreme, &len, &error));
    must(dsdn_event_decode(desc, version, extreme, len, event, &error));
    for (const struct dsdn_field *field = dsdn_event_fields(desc); field->name; field++)
        if (below(16)) make_plausible(field, event + field->offset, &values);
    must(dsdn_event_encode(desc, version, event, payload, sizeof payload, &len, &error));
    must(dsdn_batch_builder_event(builder, desc->type, version, payload, len, &error));
}

static void add_transaction(const struct dsdn_event_table *events, uint32_t cnt)
{
    uint32_t user = below(USERS);
    must(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, users[user].public_key, ++nonces[user],
                                  header.time_ms + 60000, &error));
    if (cnt > 1 && !below(8))
        must(dsdn_batch_builder_event(builder, DSDN_TYPE_ATOMIC, 1, (const uint8_t[]){0}, 1, &error));
    while (cnt--) add_event(events);
    must(dsdn_batch_builder_end(builder, header.genesis, &users[user], &error));
}

static void end_batch(void)
{
    struct dsdn_view bytes;
    struct dsdn_batch batch;
    must(dsdn_batch_builder_finish(builder, &header, &sequencer, &bytes, &error));
    must(dsdn_archive_append(archive, bytes.bytes, bytes.len, &error));
    must(dsdn_batch_decode(bytes.bytes, bytes.len, &batch, &error));
    memcpy(header.prev, batch.hash, 32);
    header.sequence++;
    header.time_ms += 6000;
    dsdn_batch_builder_reset(builder);
}

static void add_batch(const struct dsdn_event_table *events, uint32_t most)
{
    for (uint32_t left = BATCH_EVENTS, cnt; left; left -= cnt) {
        cnt = 1 + below(most < left ? most : left);
        add_transaction(events, cnt);
    }
    end_batch();
}

static void publish(const struct dsdn_catalogue *catalogue)
{
    struct dsdn_buffer payload = {0};
    must(dsdn_rules_encode(catalogue, &payload, &error));
    must(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, &error));
    must(dsdn_batch_builder_event(builder, DSDN_TYPE_RULES_PUBLISHED, 1, payload.bytes, (uint32_t)payload.len,
                                  &error));
    must(dsdn_batch_builder_end(builder, NULL, NULL, &error));
    end_batch();
    dsdn_buffer_free(&payload);
}

static void found(const struct dsdn_catalogue *catalogue, const char *path)
{
    static const uint8_t zero[32];
    struct dsdn_buffer profile = {0};
    struct dsdn_genesis genesis;
    struct dsdn_ev_genesis_declared event = {.network_id = {(const uint8_t *)"random", 6},
                                             .da_namespace = zero,
                                             .da_start_hash = zero,
                                             .chain_profile = DSDN_PROFILE_DEVNET,
                                             .genesis_time = header.time_ms,
                                             .coordinator = sequencer.public_key,
                                             .tss_transcript = zero};
    must(dsdn_rules_found(catalogue, &event, &profile, &error));
    must(dsdn_genesis_encode(&genesis, &event, &error));
    struct dsdn_archive_options options = {.genesis = {genesis.bytes, genesis.len}, .version = 2};
    must(dsdn_archive_create(&dsdn_io_system, path, &options, &archive, &error));
    memcpy(header.genesis, genesis.hash, 32);
    memcpy(header.prev, genesis.hash, 32);
    memcpy(header.publisher, sequencer.public_key, 32);
    dsdn_genesis_free(&genesis);
    dsdn_buffer_free(&profile);
}

int main(int argc, char **argv)
{
    if (argc <= FIRST_MODULE || !(builder = dsdn_batch_builder_new())) return 1;
    uint32_t modules = (uint32_t)argc - FIRST_MODULE, most = (uint32_t)strtoul(argv[4], NULL, 10);
    unsigned long batches = strtoul(argv[3], NULL, 10) / modules / BATCH_EVENTS;
    dsdn_random_seed(&dice, strtoull(argv[2], NULL, 10));
    dsdn_rules_use(dsdn_ledger_module_load);
    dsdn_sign_key_from_seed(&sequencer, (const uint8_t[32]){0});
    for (int i = 0; i < USERS; i++) dsdn_sign_key_from_seed(&users[i], (const uint8_t[32]){1, (uint8_t)i});

    for (uint32_t i = 0; i < modules; i++) {
        must(catalogue_load(argv[FIRST_MODULE + i], &error));
        const struct dsdn_catalogue *catalogue = catalogue_loaded(i);
        if (i)
            publish(catalogue);
        else
            found(catalogue, argv[1]);
        for (unsigned long batch = 0; batch < batches; batch++) add_batch(catalogue->events, most);
    }
    must(dsdn_archive_finish(archive, NULL, &error));
    dsdn_archive_writer_close(archive);
    dsdn_batch_builder_free(builder);
    return 0;
}
