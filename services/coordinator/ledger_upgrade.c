#include "services/coordinator/ledger_upgrade.h"

#include "sinks/publish/ledger_hooks.h"
#include "views/ledger_rules.h"

bool ledger_upgrade_wanted(const struct coordinator *c, const struct dsdn_state *s)
{
    uint64_t version = dsdn_head(s)->version;
    bool awaits_first = version == DSDN_RULES(0) && dsdn_rules_recorded(c->catalogue, s);
    return (c->options->upgrade || awaits_first) && version < c->catalogue->version;
}

bool ledger_upgrade_due(const struct coordinator *c, const struct dsdn_state *s)
{
    return ledger_upgrade_wanted(c, s) && !s->tables[dsdn_sys_TABLE_upgrade].live_cnt;
}

size_t ledger_upgrade_room(void *self, const struct dsdn_state *s)
{
    const struct coordinator *c = self;
    return DSDN_LEDGER_BUNDLE_MAX + (ledger_upgrade_due(c, s) ? c->catalogue->rules->module.len : 0);
}

int ledger_upgrade_add(const struct coordinator *c, struct dsdn_batch_builder *builder,
                       struct dsdn_error *error)
{
    struct dsdn_buffer payload = {0};
    int rc = dsdn_rules_encode(c->catalogue, &payload, error);
    if (!rc) rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, error);
    if (!rc)
        rc = dsdn_batch_builder_event(builder, DSDN_TYPE_RULES_PUBLISHED, 1, payload.bytes,
                                      (uint32_t)payload.len, error);
    dsdn_buffer_free(&payload);
    return rc ? rc : dsdn_batch_builder_end(builder, NULL, NULL, error);
}

static int check_publishing(struct coordinator *c, const struct dsdn_state *s, struct dsdn_error *error)
{
    const struct dsdn_rules *own = c->catalogue->rules;
    const struct dsdn_rules_record next = {DSDN_RULES_NUMBER(c->catalogue->version), own->identity,
                                           (uint32_t)own->module.len, own->module.bytes};
    if (DSDN_BATCH_FIXED_LEN + ledger_upgrade_room(c, s) > (uint64_t)DSDN_SETTING(s, batch_max))
        return dsdn_fail(
            error, DSDN_E_CATALOGUE,
            "the module has %u bytes, which do not fit in a batch: this ledger's batch_max is %lld",
            next.size, (long long)DSDN_SETTING(s, batch_max));
    return dsdn_rules_check_next(dsdn_follow_engine(c->follow), dsdn_head(s)->version, &next, error);
}

int ledger_upgrade_check(struct coordinator *c, struct dsdn_error *error)
{
    const struct dsdn_state *s = host_state(&c->host);
    struct dsdn_rules_record record;
    if (!c->host.has_state || !c->catalogue->rules) return DSDN_OK;
    if (dsdn_rules_find(s, DSDN_RULES_NUMBER(c->catalogue->version), &record))
        return dsdn_rules_match(c->catalogue, &record, error);
    return ledger_upgrade_due(c, s) ? check_publishing(c, s, error) : DSDN_OK;
}

void ledger_serve_module(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    const struct dsdn_catalogue *rules = dsdn_engine_rules(dsdn_follow_engine(c->follow));
    struct dsdn_text t;
    if (ledger_upgrade_wanted(c, host_state(&c->host))) rules = c->catalogue;
    if (!rules->rules || !rules->rules->module.len) {
        dsdn_answer_error(r, 404, "NOT_FOUND", "this ledger has native rules");
        return;
    }
    dsdn_text_init(&t, 3 * (size_t)DSDN_RULES_MODULE_MAX, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_u64(&t, "rules", DSDN_RULES_NUMBER(rules->version));
    dsdn_text_member_hex(&t, "webassembly", rules->rules->module.bytes, rules->rules->module.len);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}
