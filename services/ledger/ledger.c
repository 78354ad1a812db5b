#include "services/ledger/ledger.h"

#include "services/ledger/ledger_upgrade.h"
#include "statemachine/catalogue_name.h"
#include "statemachine/final.h"
#include "statemachine/rules.h"
#include "views/catalogues.h"

#include <stdlib.h>

/* A restart checks at most about so many bytes of batches again, which takes two seconds. */
enum { RESTART_BYTES = 16 << 20, FIRST_REPLAY_MS = 1000 };

/* ---- opening ---- */

int ledger_check_options(const struct coordinator_options *o, struct dsdn_error *error)
{
    const char *name = o->committee || o->share || o->seat                              ? "a committee"
                       : o->host.fallback || o->drill_s || (o->api && o->api->fallback) ? "fallback layers"
                       : o->host.peering.join || o->host.peering.listen || peering_has_settings(o->host.data)
                           ? "a peer network"
                       : o->faucet_key       ? "a faucet"
                       : o->host.coordinator ? "other coordinators"
                                             : NULL;
    return name ? dsdn_fail(error, DSDN_E_USAGE,
                            "the coordinator of a ledger is a single sequencer, and cannot have %s",
                            name)
                : DSDN_OK;
}

const uint8_t *ledger_module_hash(const struct dsdn_catalogue *catalogue)
{
    const struct catalogue_module *module = catalogue_module(catalogue);
    return module ? module->hash : catalogue->rules->identity;
}

int ledger_open(struct coordinator *c, struct dsdn_error *error)
{
    const struct dsdn_view profile = c->genesis.event.profile;
    if (profile.len < strlen(DSDN_CATALOGUE_PREFIX) ||
        memcmp(profile.bytes, DSDN_CATALOGUE_PREFIX, strlen(DSDN_CATALOGUE_PREFIX)) != 0)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "this genesis names no catalogue; create one with `dsdn-coordinator init --catalogue`");
    if (c->options->upgrade && !dsdn_is_ledger(c->catalogue))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--upgrade needs a catalogue that is declared with statemachine/declare_catalogue.h");
    if (c->options->upgrade && !catalogue_module(c->catalogue))
        return dsdn_fail(error, DSDN_E_USAGE, "--upgrade needs the new module; pass it with --catalogue FILE.wasm");
    coordinator_serve_ledger(c);
    c->ledger = calloc(1, sizeof *c->ledger);
    if (!c->ledger) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    const int rc = ledger_history_open(&c->ledger->history, c, error);
    return rc ? rc : ledger_alerts_open(c, error);
}

int ledger_attach(struct coordinator *c, struct dsdn_error *error)
{
    const struct outcomes_options options = {.follow = c->follow,
                                             .catalogue = catalogue_of_genesis(&c->genesis),
                                             .lines = c->lines,
                                             .data = c->options->host.data,
                                             .log_dir = c->follow_dir,
                                             .first_replay_ms = FIRST_REPLAY_MS};
    c->ledger->keys.was_sequencer |= dsdn_follow_had_sequencer(c->follow, c->key.public_key);
    const struct dsdn_error *damage = dsdn_follow_restart_point_damage(c->follow);
    if (damage) dsdn_line(c->lines, DSDN_WARN, "log", "%s: %s", damage->file, damage->message);
    dsdn_follow_checkpoint_for_restarts(c->follow, RESTART_BYTES);
    return outcomes_open(&options, &c->ledger->outcomes, error);
}

void ledger_detach(struct coordinator *c)
{
    if (!c->ledger) return;
    outcomes_close(c->ledger->outcomes);
    c->ledger->outcomes = NULL;
}

void ledger_close(struct coordinator *c)
{
    if (!c->ledger) return;
    ledger_standby_close(&c->ledger->standby);
    ledger_takeover_close(&c->ledger->takeover);
    ledger_forget_orders(c->ledger);
    ledger_preconfirm_close(&c->ledger->preconfirm);
    ledger_alerts_close(&c->ledger->alerts);
    ledger_history_close(&c->ledger->history);
    free(c->ledger);
    c->ledger = NULL;
}

static bool upgrade_waits(const struct dsdn_state *s)
{
    return s->tables[dsdn_sys_TABLE_upgrade].live_cnt != 0;
}

static bool has_newer_rules(const struct coordinator *c, const struct dsdn_state *s)
{
    return dsdn_head(s)->version < c->catalogue->version && !upgrade_waits(s);
}

static void tell_rules(struct coordinator *c)
{
    const struct dsdn_state *s = host_state(&c->host);
    if (!c->host.has_state || !dsdn_is_ledger(c->catalogue) ||
        c->ledger->told_version == dsdn_head(s)->version)
        return;
    bool unused = has_newer_rules(c, s) && !ledger_upgrade_wanted(c, s);
    c->ledger->told_version = dsdn_head(s)->version;
    dsdn_line(c->lines, unused ? DSDN_WARN : DSDN_INFO, "catalogue", "%s has rules %u%s", c->catalogue->name,
              DSDN_RULES_NUMBER(dsdn_head(s)->version),
              unused ? "; the module has newer ones, which take effect only with --upgrade" : "");
}

/* ---- the sequencer's own events ---- */

struct own_event {
    uint16_t type;
    uint32_t len;
    uint8_t payload[sizeof(uint64_t) + 32];
};

static bool find_event(const struct coordinator *c, const struct dsdn_state *s, struct own_event *e)
{
    struct dsdn_declared due;
    const uint8_t *standby = ledger_keys_due(c, s);
    if (standby) {
        *e = (struct own_event){.type = DSDN_TYPE_SEQUENCER_CHANGED, .len = 32};
        memcpy(e->payload, standby, 32);
        return true;
    }
    if (!dsdn_declare_due(c->follow, s, NULL, &due)) return false;
    *e = (struct own_event){.type = DSDN_TYPE_CHECKPOINT_DECLARED, .len = sizeof e->payload};
    dsdn_store64(e->payload, due.sequence);
    memcpy(e->payload + sizeof due.sequence, due.root, 32);
    return true;
}

/* Adopted rules need one more batch, before the pool accepts their events. */
static bool on_due(void *self, const struct dsdn_state *s, bool backlog)
{
    const struct coordinator *c = self;
    struct own_event e;
    if (backlog) return ledger_upgrade_due(c, s);
    return dsdn_is_ledger(c->catalogue) && (upgrade_waits(s) || ledger_upgrade_due(c, s) || find_event(c, s, &e));
}

static int on_add(void *self, const struct dsdn_state *s, struct dsdn_batch_builder *builder,
                  struct dsdn_error *error)
{
    struct own_event e;
    if (ledger_upgrade_due(self, s)) return ledger_upgrade_add(self, builder, error);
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
    return !rc && was_due && upgrade_waits(s) ? ledger_upgrade_try(self, e, &batch->batch, error) : rc;
}

static int on_made(void *self, const struct dsdn_engine *e, struct dsdn_error *error)
{
    struct ledger_history *history = &((struct coordinator *)self)->ledger->history;
    int rc = ledger_history_note(history, e, error);
    return rc ? rc : ledger_history_sync(history, error);
}

const struct dsdn_ledger_hooks ledger_hooks = {on_due, ledger_upgrade_room, on_add, on_apply, on_made, ledger_keys_may_sign, ledger_pool_count};

/* ---- following the log ---- */

void ledger_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch)
{
    struct coordinator *c = self;
    struct ledger *l = c->ledger;
    if (l->failure.code || ledger_history_note(&l->history, e, &l->failure)) return;
    if (outcomes_add(l->outcomes, e, batch, &l->failure)) return;
    ledger_preconfirm_applied(c, batch);
    if (c->pool) dsdn_pool_set_catalogue(c->pool, dsdn_engine_rules(e));
    if (c->pool) ledger_pool_count(c, batch);
    ledger_changes_add(c, e, batch); /* requests may be served from here on */
    if (c->pool) dsdn_pool_applied(c->pool, e, batch);
    ledger_keys_note(c, dsdn_engine_state(e));
    ledger_takeover_applied(c, batch->batch.header.sequence);
    (void)ledger_alerts_batch(c, e, batch, &l->failure);
}

/* The batches before the restart point are not applied again, so everything that is derived from them must be durable by now. */
static int save_progress(struct coordinator *c, struct dsdn_error *error)
{
    outcomes_turn(c->ledger->outcomes, c->host.jobs);
    const int rc = dsdn_signer_final(c->signer, dsdn_follow_final(c->follow), error);
    return rc ? rc : dsdn_follow_save_restart_point(c->follow, outcomes_saved(c->ledger->outcomes), error);
}

int ledger_tick(void *self, struct dsdn_error *error)
{
    struct coordinator *c = self;
    if (c->ledger->failure.code) return *error = c->ledger->failure, error->code;
    /* A restored checkpoint and a rollback change the rules without a batch. */
    dsdn_pool_set_catalogue(c->pool, dsdn_engine_rules(dsdn_follow_engine(c->follow)));
    ledger_pause_again(c);
    int rc = ledger_history_sync(&c->ledger->history, error);
    if (!rc) rc = ledger_upgrade_check(c, error);
    if (!rc) rc = ledger_alerts_turn(c, error);
    if (!rc) rc = outage_turn(c, error);
    if (!rc) rc = ledger_keys_turn(c, error);
    if (!rc) rc = ledger_takeover_turn(c, error);
    if (!rc) rc = ledger_pool_turn(c, error);
    if (!rc) rc = ledger_preconfirm_tick(c, error);
    if (!rc) rc = save_progress(c, error);
    if (rc) return rc;
    ledger_waiting_turn(c);
    ledger_changes_turn(c);
    days_turn(&c->days);
    tell_rules(c);
    rival_turn(c);
    fitness_turn(c);
    rc = publish_turn(c, error);
    if (!rc) ledger_standby_turn(c);
    if (!rc) ledger_meanwhile_turn(c);
    return rc;
}

bool ledger_upgrades(const struct coordinator *c)
{
    return c->ledger && ledger_upgrade_wanted(c, host_state(&c->host));
}
