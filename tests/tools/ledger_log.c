/* ledger_log ARCHIVE SEED EVENTS MOST MODULE...: writes a ledger of random events, with 1 to MOST in a
 * transaction.
 *
 * The first module founds the ledger, and the others are published at even distances.  The events depend only
 * on the seed and the schemas, so different builds of one catalogue get the same.  They come from the
 * generator of `fixture fuzz`, which sees no state here. */
#include "products/audit/fuzz/generator.h"
#include "log/archive.h"
#include "products/ledger/module/ledger_module.h"
#include "statemachine/rules.h"
#include "views/modules/catalogue_load.h"

#include <stdio.h>
#include <stdlib.h>

enum { USERS = 200, BATCH_EVENTS = 250, FIRST_MODULE = 5 };

static struct dsdn_error error = DSDN_ERROR_INIT;
static struct dsdn_sign_key sequencer;
static struct keyring users = {.cnt = USERS};
static struct scene scene = {.ring = &users, .cast = USERS, .extreme_one_in = 16};
static struct generator *generator;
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
    return scene_below(&scene, n);
}

static void add_event(const struct dsdn_event_table *events, uint32_t user)
{
    struct move m = {.event = (uint16_t)(DSDN_LEDGER_EVENTS + below(events->event_cnt - DSDN_LEDGER_EVENTS)),
                     .nonce = nonces[user]};
    const struct dsdn_event_desc *desc = &events->events[m.event];
    scene.now_ms = header.time_ms;
    while (!generator_draw(generator, NULL, &m)) continue;
    memcpy(m.author, users.keys[user].public_key, 32);
    move_sign(&m, desc, (const uint8_t[32]){0}, &users); /* each build has its own genesis */
    must(dsdn_batch_builder_event(builder, desc->type, m.version, m.payload, m.len, &error));
}

static void add_transaction(const struct dsdn_event_table *events, uint32_t cnt)
{
    uint32_t user = below(USERS);
    must(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_POOL, users.keys[user].public_key, ++nonces[user],
                                  header.time_ms + 60000, &error));
    if (cnt > 1 && !below(8))
        must(dsdn_batch_builder_event(builder, DSDN_TYPE_ATOMIC, 1, (const uint8_t[]){0}, 1, &error));
    while (cnt--) add_event(events, user);
    must(dsdn_batch_builder_end(builder, header.genesis, &users.keys[user], &error));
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
    struct dsdn_archive_options options = {.genesis = {genesis.bytes, genesis.len}};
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
    dsdn_random_seed(&scene.dice, strtoull(argv[2], NULL, 10));
    dsdn_rules_use(dsdn_ledger_module_load);
    dsdn_sign_key_from_seed(&sequencer, (const uint8_t[32]){0});
    for (int i = 0; i < USERS; i++)
        dsdn_sign_key_from_seed(&users.keys[i], (const uint8_t[32]){1, (uint8_t)i});

    for (uint32_t i = 0; i < modules; i++) {
        must(catalogue_load(argv[FIRST_MODULE + i], &error));
        const struct dsdn_catalogue *catalogue = catalogue_loaded(i);
        if (i)
            publish(catalogue);
        else
            found(catalogue, argv[1]);
        scene.version = catalogue->version;
        if (!(generator = generator_new(catalogue, &scene))) return 1;
        for (unsigned long batch = 0; batch < batches; batch++) add_batch(catalogue->events, most);
        generator_free(generator);
    }
    must(dsdn_archive_finish(archive, NULL, &error));
    dsdn_archive_writer_close(archive);
    dsdn_batch_builder_free(builder);
    return 0;
}
