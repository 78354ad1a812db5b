/* service.c: the ledger as a service of the host, and as the owner of a sequencer. */
#include "products/ledger/service/service.h"

#include "products/ledger/service/ledger.h"
#include "views/modules/catalogue_load.h"
#include "views/catalogues.h"

#include <stdlib.h>

/* ---- the host's callbacks ---- */

static int open_publishing(struct ledger *l, struct dsdn_error *error)
{
    int rc = sequencer_open_pool(&l->seq, error);
    if (!rc) rc = ledger_pool_open(l, error);
    if (!rc) rc = sequencer_open_signer(&l->seq, error);
    if (!rc) rc = ledger_crashes_open(l, error);
    if (!rc) rc = sequencer_open_publisher(&l->seq, nullptr, error);
    if (rc) return rc;
    l->seq.serve.queue.has_ledger_pool = true;
    dsdn_publisher_set_ledger(l->seq.publisher, &ledger_hooks);
    rc = ledger_preconfirm_open(l, error);
    return rc ? rc : sequencer_open_posting(&l->seq, error);
}

static int open_server(struct ledger *l, struct dsdn_error *error)
{
    const int rc = serve_open(&l->seq, "--listen", ledger_routes(l), error);
    return rc ? rc : options_check_public_url(l->seq.options, error);
}

static int on_open(void *self, struct dsdn_error *error)
{
    struct ledger *l = self;
    l->history.fd = -1;
    int rc = sequencer_load_key(&l->seq, error);
    if (!rc) rc = sequencer_load_genesis(&l->seq, error);
    if (!rc) rc = ledger_doors_open(l, error);
    if (!rc) rc = ledger_vouching_open(l, error);
    if (!rc) rc = ledger_open(l, error);
    if (!rc) rc = ledger_changes_open(l, error);
    if (!rc) rc = joining_routes_open(&l->seq, error);
    if (!rc) rc = sequencer_open_log(&l->seq, nullptr, error);
    if (!rc) rc = ledger_reading_key_open(l, error);
    if (!rc) rc = ledger_vouching_attach(l, error);
    if (!rc) rc = ledger_attach(l, error);
    if (!rc) rc = open_publishing(l, error);
    if (!rc) rc = ledger_standby_open(l, error);
    if (!rc) rc = ledger_takeover_open(l, error);
    if (!rc) rc = sequencer_start(&l->seq, error);
    if (!rc && l->seq.options->listen) rc = open_server(l, error);
    if (!rc) sequencer_announce(&l->seq);
    return rc;
}

static void on_close(void *self)
{
    struct ledger *l = self;
    sequencer_stop(&l->seq);
    sequencer_close_publisher(&l->seq);
    ledger_detach(l);
    sequencer_close_log(&l->seq);
    ledger_close(l);
    sequencer_unload(&l->seq);
}

static void on_height(void *self, const struct dsdn_da_height *height)
{
    struct ledger *l = self;
    publish_saw(&l->seq, height);
    ledger_keys_saw(l, height);
    ledger_rescue_saw(l, height);
    ledger_pause_again(l);
}

static void on_event(void *self, const struct dsdn_follow_event *e)
{
    struct ledger *l = self;
    sequencer_event(&l->seq, e);
    if (e->kind == DSDN_FOLLOW_HALTED) l->failure = e->error;
}

static int on_io(void *self, struct dsdn_error *error)
{
    struct ledger *l = self;
    struct host *h = &l->seq.host;
    const int rc = sequencer_io(&l->seq, error);
    /* A preconfirmation takes several turns of the loop, so those must wait for a block as briefly as they
     * can. */
    h->busy |= ledger_journal(l) && h->has_state && follower_behind(&h->follower);
    return rc;
}

static void on_health(void *self, struct health *health, bool reading)
{
    struct ledger *l = self;
    l->unread = reading ? nullptr : health->code;
    if (reading && l->seq.options->read_only) ledger_vouching_health(l, health);
    sequencer_health(&l->seq, health, reading && !l->seq.options->read_only);
    ledger_reading_key_health(l, health);
}

static const struct service service = {SEQUENCER_SERVICE,
                                       .any_catalogue = true,
                                       .changes = true,
                                       .open = on_open,
                                       .close = on_close,
                                       .height = on_height,
                                       .event = on_event,
                                       .applied = ledger_applied,
                                       .io = on_io,
                                       .health = on_health,
                                       .authorizes = ledger_authorizes,
                                       .withhold = ledger_withhold};

/* ---- the sequencer's hooks ---- */

static void has_signed(void *self)
{
    ledger_pause_again(self);
}

static bool is_unfinished(const void *self)
{
    return ledger_is_unfinished(self);
}

static bool judged(void *self)
{
    ledger_preconfirm_run(self);
    ledger_preconfirm_release(self);
    ledger_waiting_admit(self);
    return ledger_preconfirm_covers_pool(self);
}

static bool has_outcome(const void *self, const uint8_t id[32])
{
    return ledger_has_recent_outcome(self, id);
}

static uint64_t pending_nonce(const void *self, const uint8_t key[32])
{
    return ledger_pending_nonce(self, key);
}

static bool stands_by(const void *self)
{
    const struct ledger *l = self;
    return l->keys.role == LEDGER_STANDBY;
}

static void write_status(const void *self, struct dsdn_text *t)
{
    const struct ledger *l = self;
    status_begin(&l->seq, t);
    status_work(&l->seq, t);
    ledger_preconfirm_status(l, t);
    ledger_standby_status(l, t);
    ledger_reading_key_status(l, t);
    ledger_upgrade_write(l, t);
    status_end(&l->seq, t);
}

static void write_metrics(const void *self, struct dsdn_text *t)
{
    const struct ledger *l = self;
    struct figure common[HOST_FIGURES];
    const uint32_t cnt = host_figures(&l->seq.host, common);
    metrics_put_log(&l->seq, common, cnt, 0, t);
    metrics_put_pool(&l->seq, t);
    ledger_pool_metrics(l, t);
    metrics_put_publisher(&l->seq, t);
    ledger_preconfirm_metrics(l, t);
    metrics_put_node(&l->seq, t);
    ledger_alerts_metrics(l, t);
    ledger_standby_metrics(l, t);
    ledger_reading_key_metrics(l, t);
    condition_metrics(&l->seq.condition, t);
    metrics_put_http(&l->seq, t);
    host_write_chain_metrics(&l->seq.host, t);
    metrics_end(&l->seq, t);
}

static const struct sequencer_hooks hooks = {.begin = ledger_begin_tick,
                                             .prepare = ledger_prepare_batches,
                                             .has_signed = has_signed,
                                             .holds_submission = ledger_standby_lacks_submission,
                                             .posted = ledger_posted,
                                             .is_unfinished = is_unfinished,
                                             .judged = judged,
                                             .has_outcome = has_outcome,
                                             .pending_nonce = pending_nonce,
                                             .may_sign = ledger_keys_may_sign,
                                             .stands_by = stands_by,
                                             .status = write_status,
                                             .metrics = write_metrics};

/* ---- running ---- */

bool ledger_is_named(const struct coordinator_options *options)
{
    struct dsdn_genesis genesis = {};
    if (catalogue_loaded(0)) return true;
    if (!options->host.genesis ||
        dsdn_genesis_load(&genesis, &dsdn_io_system, options->host.genesis, nullptr))
        return false;
    const bool is_ledger = genesis.is_private || catalogue_of_genesis(&genesis)->loaded;
    dsdn_genesis_free(&genesis);
    return is_ledger;
}

int ledger_run(const struct coordinator_options *options, struct dsdn_error *error)
{
    struct ledger *l = calloc(1, sizeof *l);
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    struct service own = service;
    if (options->read_only) own.ready_help = "1 if the server signs its answers now";
    const int rc = sequencer_run(&l->seq, (struct sequencer_owner){&own, &hooks, sizeof *l}, options, error);
    free(l);
    return rc;
}
