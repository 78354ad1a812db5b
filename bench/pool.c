/* pool.c: how long the pool takes to insert or replace a transfer while 100,000 are waiting, under the profile computechain.
 *
 * That includes decoding it and appending it to the journal, but not the signature: the linker redirects dsdn_verify to this file.
 * Times are CPU time, the median of all rounds.  Exits with 3 if one is 10 microseconds or more. */
#include "bench/workload.h"
#include "roles/dsdn.h"
#include "services/coordinator/accounts.h"
#include "services/coordinator/parameters.h"
#include "sinks/publish/pool.h"

#include <stdio.h>
#include <stdlib.h>

enum { WAITING = 100000, AUTHORS = 10000, ROUNDS = 15, PER_ROUND = 2000, TRANSFER_LEN = 195, TARGET_US = 10, TIME_MS = 1000 };

__typeof__(dsdn_verify) __wrap_dsdn_verify;
bool __wrap_dsdn_verify(struct dsdn_key_cache *cache, const uint8_t key[32], const uint8_t digest[32], const uint8_t signature[64])
{
    (void)cache, (void)key, (void)digest, (void)signature;
    return true;
}

static struct dsdn_error error = DSDN_ERROR_INIT;
static struct dsdn_engine *engine;
static struct dsdn_pool *pool;

static void must(int rc)
{
    if (!rc) return;
    fprintf(stderr, "bench-pool: %s\n", error.message);
    exit(1);
}

static void key_of(uint32_t author, uint8_t key[32])
{
    memset(key, 1, 32);
    dsdn_store32(key, author);
}

static void make_genesis(struct dsdn_genesis *genesis)
{
    static const uint8_t zero[32], sequencer[32] = {1};
    static struct parameters parameters;
    const struct profile *profile;
    struct accounts accounts = {.balances = NULL};
    must(profile_find("computechain", &profile, &error));
    const struct dsdn_ev_genesis_declared base = {.network_id = {(const uint8_t *)"bench", 5},
                                                  .da_namespace = zero,
                                                  .da_start_hash = zero,
                                                  .version_major = 4,
                                                  .chain_profile = (uint8_t)profile->chain_profile,
                                                  .feature_level = 2,
                                                  .genesis_time = TIME_MS,
                                                  .params = parameters_list(&parameters, profile, PROFILE_PROTOCOL, false),
                                                  .coordinator = sequencer,
                                                  .tss_transcript = zero};
    for (uint32_t i = 0; i < AUTHORS; i++) {
        struct genesis_account account = {.units = UINT64_C(100000000000), .source = "bench"};
        key_of(i, account.key);
        must(accounts_put_balance(&accounts, &account, &error));
    }
    must(accounts_declare(&accounts, profile, false, &base, genesis, &error));
    accounts_free(&accounts);
}

/* The transfer with this number has an author and a nonce of its own.  A replacement doubles its price. */
static void write_transfer(uint32_t number, bool replacement, uint8_t out[TRANSFER_LEN])
{
    uint8_t *offer = out + DSDN_BUNDLE_LEN, *transfer = offer + 20;
    memset(out, 0, TRANSFER_LEN);
    out[0] = DSDN_BUNDLE_POOL;
    out[1] = 1; /* the signature scheme */
    key_of(number * 7919u % AUTHORS, out + DSDN_BUNDLE_AT_AUTHOR);
    dsdn_store64(out + DSDN_BUNDLE_AT_NONCE, 1 + number / AUTHORS);
    dsdn_store64(out + DSDN_BUNDLE_AT_NONCE + 8, 3600000 + number); /* valid_until */
    dsdn_store16(out + DSDN_BUNDLE_AT_EVENTS_LEN - 2, 2);
    dsdn_store32(out + DSDN_BUNDLE_AT_EVENTS_LEN, TRANSFER_LEN - DSDN_BUNDLE_LEN);
    memcpy(offer, (const uint8_t[]){0x0F, 0x08, 1, 16}, 4);
    dsdn_store64(offer + 4, 30000);
    dsdn_store64(offer + 12, (uint64_t)(8 + (number * 2654435761u >> 24)) << replacement);
    memcpy(transfer, (const uint8_t[]){0x01, 0x08, 1, 51, 2}, 5);
    dsdn_store64(transfer + 4 + 33, 1);
}

/* Offers the transfers first, first + step and so on, and returns the microseconds for one. */
static double offer_round(uint32_t first, uint32_t step, bool replacement)
{
    static uint8_t transfers[PER_ROUND][TRANSFER_LEN];
    uint8_t id[32];
    size_t used;
    for (uint32_t i = 0; i < PER_ROUND; i++) write_transfer(first + i * step, replacement, transfers[i]);
    double start = workload_used();
    for (uint32_t i = 0; i < PER_ROUND; i++) must((int)dsdn_pool_offer(pool, engine, TIME_MS, transfers[i], TRANSFER_LEN, &used, id, &error));
    return 1e6 * (workload_used() - start) / PER_ROUND;
}

int main(void)
{
    struct dsdn_genesis genesis;
    struct dsdn_pool_report report;
    struct dsdn_pool_stats stats;
    struct samples inserts = {.cnt = 0}, replacements = {.cnt = 0};
    char *dir = workload_directory(), path[4096];
    if (!dir) must(dsdn_fail(&error, DSDN_E_IO, "cannot make a temporary directory"));
    snprintf(path, sizeof path, "%s/pool.journal", dir);
    make_genesis(&genesis);
    must(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, &error));
    must(dsdn_engine_genesis(engine, genesis.bytes, genesis.len, &error));
    const struct dsdn_pool_options options = {.io = &dsdn_io_system, .path = path, .catalogue = &dsdn_catalogue, .genesis = genesis.hash};
    must(dsdn_pool_open(&options, &pool, &report, &error));

    for (uint32_t first = 0; first < WAITING; first += PER_ROUND) offer_round(first, 1, false);
    for (uint32_t i = 0; i < ROUNDS; i++) samples_add(&replacements, offer_round(i, WAITING / PER_ROUND - 1, true));
    for (uint32_t i = 0; i < ROUNDS; i++) samples_add(&inserts, offer_round(WAITING + i * PER_ROUND, 1, false));
    dsdn_pool_stats(pool, &stats);
    double insert = samples_median(&inserts), replace = samples_median(&replacements);
    printf("with %u to %u waiting: insert %.2f us, replace %.2f us (%llu replaced); target: under %d us\n", WAITING, stats.waiting, insert,
           replace, (unsigned long long)stats.ends[DSDN_POOL_DROPPED], TARGET_US);
    dsdn_pool_close(pool);
    dsdn_engine_free(engine);
    dsdn_genesis_free(&genesis);
    workload_remove(dir);
    free(dir);
    return insert < TARGET_US && replace < TARGET_US ? 0 : 3;
}
