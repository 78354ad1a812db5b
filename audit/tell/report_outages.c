#include "audit/tell/report_outages.h"

#include "audit/decide/proven.h"
#include "roles/tables.h"

static uint64_t clamp(uint64_t value, uint64_t low, uint64_t high)
{
    return value < low ? low : value > high ? high : value;
}

static void put_certified(struct dsdn_text *t, const struct certified *c, uint64_t from, uint64_t end)
{
    dsdn_text_key(t, "certified");
    dsdn_text_open(t, '[');
    for (uint32_t i = 0; c && from < end && i < c->cnt; i++) {
        const struct certified_stretch *s = &c->stretches[i];
        if (s->last < from || s->first >= end) continue;
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "first", s->first);
        dsdn_text_member_u64(t, "last", s->last);
        dsdn_text_member_u64(t, "from_ms", s->from_ms);
        dsdn_text_member_u64(t, "to_ms", s->to_ms);
        dsdn_text_member_u64(t, "height", s->height);
        dsdn_text_key(t, "emergency");
        dsdn_text_bool(t, s->emergency);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

static void put_gap(struct dsdn_text *t, uint64_t from, uint64_t end, const char *why)
{
    if (from == end) return;
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "first", from);
    dsdn_text_member_u64(t, "last", end - 1);
    dsdn_text_member_string(t, "why", why);
    dsdn_text_close(t, '}');
}

static void put_activation(struct dsdn_text *t, const struct dsdn_row_fallback *row)
{
    char reason[sizeof row->reason + 1];
    (void)snprintf(reason, sizeof reason, "%.*s", (int)row->reason_len, (const char *)row->reason);
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "from_ms", row->activated_ms);
    dsdn_text_key(t, "to_ms");
    if (row->state)
        dsdn_text_null(t);
    else
        dsdn_text_u64(t, row->deactivated_at);
    dsdn_text_member_u64(t, "last_height", row->last_height);
    dsdn_text_member_string(t, "reason", reason);
    dsdn_text_close(t, '}');
}

/* The state has all activations up to the run's last batch, also those before its first. */
static void put_declared(struct dsdn_text *t, const struct run *run)
{
    const bool has_table = run->session.engine && run->input.catalogue == catalogue_default();
    const struct dsdn_state *s = has_table ? dsdn_engine_state(run->session.engine) : NULL;
    dsdn_text_key(t, "declared");
    dsdn_text_open(t, '[');
    for (uint32_t row = 0; s && row < s->tables[dsdn_TABLE_fallback].row_end; row++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_fallback], row))
            put_activation(t, dsdn_fallback_at(s, row));
    dsdn_text_close(t, ']');
}

void report_outages(const struct run *run, struct dsdn_text *t)
{
    const struct input *in = &run->input;
    const uint64_t first = run->done.first, next = run->done.next;
    if (!audited_batches(&run->done) || !in->genesis.event.da_chain_id.len || in->catalogue->certified)
        return;
    const struct certified *c = in->da && in->da->certified.watching ? &in->da->certified : NULL;
    uint64_t end = c ? clamp(in->da->included, first, next) : first;
    if (c && in->da->unproven.is_read) end = clamp(in->da->unproven.from, first, end);
    const uint64_t from = c ? clamp(c->known_from, first, end) : first;

    dsdn_text_key(t, "outages");
    dsdn_text_open(t, '{');
    put_certified(t, c, from, end);
    dsdn_text_key(t, "unknown");
    dsdn_text_open(t, '[');
    put_gap(t, first, from,
            c && c->overflowed
                ? "only the latest outages are listed; use --to for earlier ones"
                : "this run did not read their heights; run it without --state, from the genesis");
    put_gap(t, end, next,
            c ? "the heights that were read do not have these batches"
              : "the source has no proofs of the DA layer; use a recording, a node or a ticket");
    dsdn_text_close(t, ']');
    put_declared(t, run);
    dsdn_text_close(t, '}');
}
