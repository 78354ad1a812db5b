#include "products/ledger/service/ledger.h"

#include "sinks/join/declare.h"
#include "statemachine/catalogue_name.h"
#include "statemachine/final.h"
#include "statemachine/references.h"
#include "statemachine/rules.h"
#include "views/catalogues.h"

#include <stdlib.h>
#include <string.h>

/* A restart checks at most about so many bytes of batches again, which takes two seconds. */
enum { RESTART_BYTES = 16 << 20, FIRST_REPLAY_MS = 1000 };

/* ---- opening ---- */

const uint8_t *ledger_module_hash(const struct dsdn_catalogue *catalogue)
{
    const struct catalogue_module *module = catalogue_module(catalogue);
    return module ? module->hash : catalogue->rules->identity;
}

int ledger_open(struct ledger *l, struct dsdn_error *error)
{
    const struct dsdn_view profile = l->seq.genesis.event.profile;
    if (profile.len < strlen(DSDN_CATALOGUE_PREFIX) ||
        memcmp(profile.bytes, DSDN_CATALOGUE_PREFIX, strlen(DSDN_CATALOGUE_PREFIX)) != 0)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "this genesis names no catalogue; create one with `dsdn-coordinator init --catalogue`");
    if (l->seq.options->upgrade && !dsdn_is_ledger(l->seq.catalogue))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--upgrade needs a catalogue that is declared with statemachine/declare_catalogue.h");
    if (l->seq.options->adopt_references && !dsdn_is_ledger(l->seq.catalogue))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--adopt-references needs a catalogue that is declared with statemachine/declare_catalogue.h");
    if (l->seq.options->adopt_approvers && !dsdn_is_ledger(l->seq.catalogue))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--adopt-approvers needs a catalogue that is declared with statemachine/declare_catalogue.h");
    if (l->seq.options->upgrade && !catalogue_module(l->seq.catalogue))
        return dsdn_fail(error, DSDN_E_USAGE, "--upgrade needs the new module; pass it with --catalogue FILE.wasm");
    const int rc = ledger_history_open(&l->history, l, error);
    return rc ? rc : ledger_alerts_open(l, error);
}

int ledger_attach(struct ledger *l, struct dsdn_error *error)
{
    const struct outcomes_options options = {.follow = l->seq.follow,
                                             .catalogue = catalogue_of_genesis(&l->seq.genesis),
                                             .lines = l->seq.lines,
                                             .data = l->seq.options->host.data,
                                             .log_dir = l->seq.follow_dir,
                                             .first_replay_ms = FIRST_REPLAY_MS,
                                             .is_private = ledger_is_private(l)};
    ledger_meanwhile_open(l);
    l->keys.was_sequencer |= dsdn_follow_had_sequencer(l->seq.follow, l->seq.key.public_key);
    const struct dsdn_error *damage = dsdn_follow_restart_point_damage(l->seq.follow);
    if (damage) dsdn_line(l->seq.lines, DSDN_WARN, "log", "%s: %s", damage->file, host_shown(&l->seq.host, *damage).message);
    dsdn_follow_checkpoint_for_restarts(l->seq.follow, RESTART_BYTES);
    return outcomes_open(&options, &l->outcomes, error);
}

void ledger_detach(struct ledger *l)
{
    outcomes_close(l->outcomes);
    l->outcomes = NULL;
}

void ledger_close(struct ledger *l)
{
    ledger_link_close(&l->recall.link);
    ledger_standby_close(&l->standby);
    ledger_takeover_close(&l->takeover);
    row_orders_forget(&l->orders);
    free(l->nonces);
    ledger_preconfirm_close(&l->preconfirm);
    ledger_alerts_close(&l->alerts);
    ledger_vouching_close(&l->vouching);
    ledger_history_close(&l->history);
}

static bool upgrade_waits(const struct dsdn_state *s)
{
    return s->tables[dsdn_sys_TABLE_upgrade].live_cnt != 0;
}

static bool has_newer_rules(const struct ledger *l, const struct dsdn_state *s)
{
    return dsdn_head(s)->version < l->seq.catalogue->version && !upgrade_waits(s);
}

static void tell_rules(struct ledger *l)
{
    const struct dsdn_state *s = host_state(&l->seq.host);
    if (!l->seq.host.has_state || !dsdn_is_ledger(l->seq.catalogue) ||
        l->told_version == dsdn_head(s)->version)
        return;
    bool unused = has_newer_rules(l, s) && !ledger_upgrade_wanted(l, s);
    l->told_version = dsdn_head(s)->version;
    dsdn_line(l->seq.lines, unused ? DSDN_WARN : DSDN_INFO, "catalogue", "%s has rules %u%s",
              ledger_is_private(l) ? "the ledger" : l->seq.catalogue->name,
              DSDN_RULES_NUMBER(dsdn_head(s)->version),
              unused ? "; the module has newer ones, which take effect only with --upgrade" : "");
}

/* ---- the sequencer's own events ---- */

struct own_event {
    uint16_t type;
    uint32_t len;
    uint8_t payload[sizeof(uint64_t) + 32];
};

static bool find_event(const struct ledger *l, const struct dsdn_state *s, struct own_event *e)
{
    struct dsdn_declared due;
    const uint8_t *standby = ledger_keys_due(l, s);
    if (standby && !dsdn_is_approver(s, standby)) {
        *e = (struct own_event){.type = DSDN_TYPE_SEQUENCER_CHANGED, .len = 32};
        memcpy(e->payload, standby, 32);
        return true;
    }
    if (l->seq.options->adopt_references && !dsdn_references_remembered(s)) {
        *e = (struct own_event){.type = DSDN_TYPE_REFERENCES_ADOPTED, .len = 1};
        return true;
    }
    if (!dsdn_declare_due(l->seq.follow, s, NULL, &due)) return false;
    *e = (struct own_event){.type = DSDN_TYPE_CHECKPOINT_DECLARED, .len = sizeof e->payload};
    dsdn_store64(e->payload, due.sequence);
    memcpy(e->payload + sizeof due.sequence, due.root, 32);
    return true;
}

/* Adopted rules need one more batch, before the pool accepts their events. */
static bool on_due(void *self, const struct dsdn_state *s, bool backlog)
{
    const struct ledger *l = self;
    struct own_event e;
    if (backlog) return ledger_upgrade_due(l, s);
    return dsdn_is_ledger(l->seq.catalogue) && (upgrade_waits(s) || ledger_upgrade_due(l, s) || ledger_approvers_end_notice(l, s) ||
                                                ledger_approvers_due(l, s) || find_event(l, s, &e));
}

static size_t on_room(void *self, const struct dsdn_state *s)
{
    return ledger_upgrade_room(self, s) + ledger_approvers_room(self, s);
}

static int on_add(void *self, const struct dsdn_state *s, struct dsdn_batch_builder *builder,
                  struct dsdn_error *error)
{
    struct own_event e;
    if (ledger_upgrade_due(self, s)) return ledger_upgrade_add(self, s, builder, error);
    if (ledger_approvers_due(self, s)) return ledger_approvers_add(self, builder, error);
    if (!find_event(self, s, &e)) return DSDN_OK;
    int rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, error);
    if (!rc) rc = dsdn_batch_builder_event(builder, e.type, 1, e.payload, e.len, error);
    return rc ? rc : dsdn_batch_builder_end(builder, NULL, NULL, error);
}

static int on_apply(void *self, struct dsdn_engine *e, struct dsdn_prepared *batch, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const bool was_due = ledger_upgrade_due(self, s);
    int rc = ledger_crashes_apply(e, batch, error);
    return !rc && was_due && upgrade_waits(s) ? ledger_upgrade_try(self, e, error) : rc;
}

static int on_made(void *self, const struct dsdn_engine *e, struct dsdn_error *error)
{
    struct ledger_history *history = &((struct ledger *)self)->history;
    int rc = ledger_history_note(history, e, error);
    return rc ? rc : ledger_history_sync(history, error);
}

const struct dsdn_ledger_hooks ledger_hooks = {on_due, on_room, on_add, on_apply, on_made, ledger_keys_may_sign, ledger_pool_count,
                                               ledger_pool_hurries};

/* ---- following the log ---- */

void ledger_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct ledger *l = self;
    if (l->failure.code || ledger_history_note(&l->history, e, &l->failure)) return;
    if (ledger_vouching_applied(l, batch, &l->failure)) return;
    if (outcomes_add(l->outcomes, e, batch, &l->failure)) return;
    ledger_preconfirm_applied(l, batch);
    if (l->seq.pool) dsdn_pool_set_catalogue(l->seq.pool, dsdn_engine_rules(e));
    if (l->seq.pool) ledger_pool_count(l, batch);
    ledger_changes_add(l, e, batch); /* requests may be served from here on */
    if (l->seq.pool) dsdn_pool_applied(l->seq.pool, e, batch);
    ledger_keys_note(l, dsdn_engine_state(e));
    ledger_takeover_applied(l, dsdn_head(dsdn_engine_state(e)), batch->batch.header.sequence);
    ledger_rescue_applied(&l->rescue, &batch->batch);
    (void)ledger_alerts_batch(l, e, batch, &l->failure);
}

/* The batches before the restart point are not applied again, so everything that is derived from them must be durable by now. */
static int save_progress(struct ledger *l, struct dsdn_error *error)
{
    outcomes_turn(l->outcomes, l->seq.host.jobs);
    const int rc = dsdn_signer_final(l->seq.signer, dsdn_follow_final(l->seq.follow), error);
    return rc ? rc : dsdn_follow_save_restart_point(l->seq.follow, outcomes_saved(l->outcomes), error);
}

int ledger_begin_tick(void *self, struct dsdn_error *error)
{
    struct ledger *l = self;
    if (l->failure.code) return *error = l->failure, error->code;
    /* A restored checkpoint and a rollback change the rules without a batch. */
    dsdn_pool_set_catalogue(l->seq.pool, dsdn_engine_rules(dsdn_follow_engine(l->seq.follow)));
    ledger_pause_again(l);
    int rc = ledger_history_sync(&l->history, error);
    if (!rc) rc = ledger_upgrade_check(l, error);
    return rc ? rc : ledger_alerts_turn(l, error);
}

int ledger_prepare_batches(void *self, struct dsdn_error *error)
{
    struct ledger *l = self;
    int rc = l->seq.options->read_only ? ledger_vouching_turn(l, error) : ledger_keys_turn(l, error);
    if (!rc) rc = ledger_takeover_turn(l, error);
    if (!rc) rc = ledger_approvers_turn(l, error);
    if (!rc) ledger_upgrade_turn(l);
    if (!rc) rc = ledger_pool_turn(l, error);
    if (!rc) rc = ledger_preconfirm_tick(l, error);
    if (!rc) rc = save_progress(l, error);
    if (rc) return rc;
    ledger_waiting_turn(l);
    ledger_changes_turn(l);
    tell_rules(l);
    return DSDN_OK;
}

int ledger_posted(void *self, struct dsdn_error *)
{
    ledger_doors_turn(self);
    ledger_recall_turn(self);
    ledger_standby_turn(self);
    ledger_meanwhile_turn(self);
    return DSDN_OK;
}

bool ledger_upgrades(const struct ledger *l)
{
    return ledger_upgrade_proceeds(l, host_state(&l->seq.host));
}

bool ledger_is_unfinished(const struct ledger *l)
{
    const struct dsdn_state *s = host_state(&l->seq.host);
    return ledger_upgrade_wanted(l, s) || (l->seq.options->adopt_approvers && !dsdn_approver_set_cnt(s));
}
