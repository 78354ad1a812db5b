/* link: --wrap=fsync --wrap=rename --wrap=flock */
/* The syncs, locks and file modes of journals, event histories, devnet blocks, and the outputs of
 * dsdn-replay. */
#include "tests/support/sync_trace.h"

#include "adapters/devnet/store.h"
#include "products/audit/copies/log_output.h"
#include "net/server/event_history.h"
#include "sinks/committee/keyring.h"
#include "sinks/publish/journal.h"
#include "tests/support/chain_util.h"

static struct dsdn_journal *journal;
static struct dsdn_keyring *keyring;
static struct dsdn_genesis genesis;
static struct log_output log_out;

static void clean_up(void)
{
    if (journal) dsdn_journal_close(journal);
    journal = NULL;
    dsdn_keyring_close(keyring);
    keyring = NULL;
    (void)log_output_close(&log_out, DSDN_E_INTERRUPTED, false, NULL);
    if (genesis.bytes) dsdn_genesis_free(&genesis);
    memset(&genesis, 0, sizeof genesis);
}

static int open_journal(void)
{
    const struct dsdn_journal_options options = {.io = &dsdn_io_system,
                                                 .path = "j",
                                                 .kind = DSDN_JOURNAL_KEYRING,
                                                 .genesis = genesis.hash,
                                                 .payload_max = 8};
    bool created;
    uint64_t cut;
    return dsdn_journal_open(&options, &journal, &created, &cut, NULL);
}

static int keep_nothing(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    (void)self, (void)to, (void)error;
    return DSDN_OK;
}

static int rewrite_journal(void)
{
    return dsdn_journal_rewrite(journal, keep_nothing, NULL, NULL);
}

static int open_keyring(void)
{
    static struct dsdn_sign_key owner;
    static const struct dsdn_share_lock lock = {.key = &owner};
    const struct dsdn_keyring_options options = {
        .io = &dsdn_io_system, .path = "k", .genesis = genesis.hash, .lock = &lock};
    owner = key_of(1);
    return dsdn_keyring_open(&options, &keyring, NULL);
}

static int draw_secret(void)
{
    uint8_t secret[32];
    return dsdn_keyring_random(keyring, 1, false, secret, NULL);
}

static int open_history(void)
{
    event_history_close(event_history_open(&dsdn_io_system, "events", 4096, 1));
    return access("events", F_OK);
}

static int open_devnet(void)
{
    struct dsdn_devnet_config config;
    struct dsdn_devnet_chain *chain;
    struct dsdn_devnet_store store;
    dsdn_devnet_config_default(&config);
    assert_int_equal(dsdn_devnet_chain_new(&config, &chain, NULL), 0);
    int rc = dsdn_devnet_store_open(&store, &dsdn_io_system, "d", chain, NULL);
    dsdn_devnet_store_close(&store);
    dsdn_devnet_chain_free(chain);
    return rc;
}

static int write_output(void)
{
    struct output out;
    return output_open(&out, stdout, "out", false, NULL) || output_close(&out, DSDN_OK, NULL);
}

static int with_a_partial_output(void)
{
    spew("out.partial", NULL, 0);
    return 0;
}

static int open_log(const char *path, bool resume)
{
    static struct audit_options options;
    options.output = path;
    if (!genesis.bytes)
        assert_int_equal(chain_genesis(&genesis, &(struct chain_options){.version = 1}, NULL), 0);
    return log_output_open(&log_out, &options, &genesis, NULL, false, resume, NULL);
}

static int open_archive(void)
{
    return open_log("a.dsdn", false);
}

static int interrupted(void)
{
    return open_archive() || log_output_close(&log_out, DSDN_E_INTERRUPTED, true, NULL) != DSDN_E_INTERRUPTED;
}

static int resume_archive(void)
{
    return open_log("a.dsdn", true);
}

static int finish_log(void)
{
    return log_output_close(&log_out, DSDN_OK, false, NULL);
}

static int with_links(void)
{
    return symlink("target", "out.partial") || symlink("target", "a.dsdn.partial");
}

static int refuse_links(void)
{
    return !write_output() || !open_archive() || access("target", F_OK) == 0;
}

#define PART "a.dsdn.partial"

static struct sync_case cases[] = {
    {"create a journal", NULL, open_journal, "sync j.tmp, rename j, sync ., try j, sync j, sync .", "j", 0},
    {"rewrite a journal", open_journal, rewrite_journal, "try j.new, sync j.new, rename j, sync .", "j", 0},
    {"draw a secret for a ceremony", open_keyring, draw_secret, "sync k", "k", 0},
    {"open and close an event history", NULL, open_history, "sync events, sync events", "events",
     1 << 0 | 1 << 1},
    {"create a devnet", NULL, open_devnet, "sync ., try d/blocks, sync d/blocks, sync d", "d d/blocks", 0},
    {"restore a devnet", open_devnet, open_devnet, "try d/blocks, sync d/blocks, sync d", "", 0},
    {"replace a partial output", with_a_partial_output, write_output,
     "try out.partial, try out.partial, sync out.partial, rename out, sync .", "", 0},
    {"create an archive", NULL, open_archive, "try " PART ", sync " PART ", sync .", "", 0},
    {"resume an archive", interrupted, resume_archive, "try " PART ", sync " PART ", sync .", "", 0},
    {"finish an archive", open_archive, finish_log,
     "sync " PART ", sync " PART ", sync ., rename a.dsdn, sync .", "", 0},
    {"write through no link", with_links, refuse_links, "", "", 0},
};

SYNC_CASES_MAIN(cases, clean_up)
