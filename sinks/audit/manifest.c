/* manifest.c: records of the type manifest: the verdict on each manifest, and each change of the blocklist.  They leave out a manifest's
 * hashes, so that the audit log does not list blocked content. */
#include "sinks/audit/private.h"

#include "roles/blocklist/queries.h"

static int record_verdict(const struct audit_cause *c, const char *verdict)
{
    struct dsdn_ev_manifest_declared e;
    uint8_t key[32];
    if (!dsdn_decode_manifest_declared(c->op->payload, c->op->payload + c->op->len, c->op->version, &e)) return DSDN_OK;
    dsdn_manifest_key(c->op->author, e.name, key);
    struct dsdn_text *t = audit_record_open(c->records, DSDN_AUDIT_MANIFEST, verdict);
    dsdn_text_member_hex(t, "subject", key, 32);
    audit_record_cause(c);
    dsdn_text_key(t, "name");
    dsdn_text_bytes(t, e.name.bytes, e.name.len);
    return audit_record_close(c->records, c->error);
}

static int record_entry(const struct audit_cause *c, const struct dsdn_row_block *before, const struct dsdn_row_block *after)
{
    const struct dsdn_row_block *block = after ? after : before;
    const char *action = after ? (after->simulated ? "simulated" : "blocked") : c->op ? "unblocked" : "expired";
    struct dsdn_text *t = audit_record_open(c->records, DSDN_AUDIT_MANIFEST, action);
    dsdn_text_member_hex(t, "subject", block->entry, 32);
    audit_record_cause(c);
    dsdn_text_member_u64(t, "basis", block->basis);
    dsdn_text_member_decimal(t, "until", block->until_ms);
    return audit_record_close(c->records, c->error);
}

int audit_record_manifests(const struct audit_cause *c)
{
    if (c->op && (c->outcome == DSDN_UNMET(TARGET_BLOCKED) || c->outcome == DSDN_UNMET(MANIFEST_SHAPE))) return record_verdict(c, "refused");
    int rc = DSDN_OK;
    for (size_t i = 0; !rc && i < c->change_cnt; i++) {
        const struct dsdn_watch_change *row = &c->changes[i];
        const struct dsdn_row_manifest *manifest = row->after;
        if (row->table == dsdn_TABLE_block) rc = record_entry(c, row->before, row->after);
        if (row->table == dsdn_TABLE_manifest && c->op && manifest) rc = record_verdict(c, manifest->flagged ? "flagged" : "accepted");
    }
    return rc;
}
