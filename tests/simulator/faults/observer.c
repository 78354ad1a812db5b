/* observer.c: a follower that no fault affects.  It reads only Celestia, so its state is the reference at the end of a run. */
#include "tests/simulator/faults/world.h"

#include "log/genesis.h"
#include "roles/dsdn.h"
#include "tests/simulator/platform/chain.h"

static struct dsdn_follow *follow;
static struct dsdn_genesis genesis;

void observer_open(void)
{
    MUST(dsdn_genesis_load(&genesis, &dsdn_io_system, GENESIS_FILE, &failure));
    const struct dsdn_follow_options options = {
        .catalogue = &dsdn_catalogue, .dir = "observer", .genesis = {genesis.bytes, genesis.len}, .keep_direct = true, .no_index = true};
    MUST(dsdn_follow_open(&options, &follow, NULL, &failure));
}

void observer_close(void)
{
    dsdn_follow_close(follow);
    dsdn_genesis_free(&genesis);
}

static void read_block(uint64_t height)
{
    struct dsdn_da_height block = {.height = height};
    struct dsdn_buffer blobs = {NULL, 0, 0};
    struct dsdn_follow_event e;
    celestia_header(height, &block.time_ms, block.hash);
    for (const struct transaction *t = chain_transactions(height); t; t = t->next)
        for (uint32_t i = 0; i < t->cnt; i++) {
            struct dsdn_da_blob blob = t->blobs[i];
            blob.index = block.blob_cnt++;
            MUST(dsdn_buffer_add(&blobs, (const uint8_t *)&blob, sizeof blob, &failure));
        }
    block.blobs = (const void *)blobs.bytes;
    MUST(dsdn_follow_height(follow, &block, &failure));
    dsdn_buffer_free(&blobs);
    while (dsdn_follow_event(follow, &e)) invariants_event(world->observer_subject, follow, &e);
}

struct dsdn_follow *observer_read(void)
{
    for (uint64_t want; (want = dsdn_follow_want(follow)) <= celestia.height;) read_block(want);
    return follow;
}

const struct dsdn_state *observer_state(void)
{
    return dsdn_engine_state(dsdn_follow_engine(follow));
}

struct dsdn_follow_status observer_log(void)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(follow, &log);
    return log;
}
