#include "products/audit/tell/report_outages.h"

#include "products/audit/decide/proven.h"
#include "products/audit/tell/members.h"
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
        member_bool(t, "emergency", s->emergency);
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
    if (member_key(t, "to_ms", !row->state)) dsdn_text_u64(t, row->deactivated_at);
    dsdn_text_member_u64(t, "last_height", row->last_height);
    dsdn_text_member_string(t, "reason", reason);
    dsdn_text_close(t, '}');
}

/* The state has all activations up to the run's last batch, also those before its first. */
static void put_declared(struct dsdn_text *t, const struct dsdn_state *s)
{
    dsdn_text_key(t, "declared");
    dsdn_text_open(t, '[');
    for (uint32_t row = 0; s && row < s->tables[dsdn_TABLE_fallback].row_end; row++)
        if (dsdn_table_live(&s->tables[dsdn_TABLE_fallback], row))
            put_activation(t, dsdn_fallback_at(s, row));
    dsdn_text_close(t, ']');
}

void outages_write(const struct input *in, uint64_t first, uint64_t next, const struct dsdn_state *state,
                   struct dsdn_text *t)
{
    const struct certified *c = in->da && in->da->certified.watching ? &in->da->certified : NULL;
    uint64_t end = c ? clamp(in->da->included, first, next) : first;
    if (c && in->da->unproven.is_read) end = clamp(in->da->unproven.from, first, end);
    const uint64_t from = c ? clamp(c->known_from, first, end) : first;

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
    put_declared(t, in->catalogue == catalogue_default() ? state : NULL);
    dsdn_text_close(t, '}');
}
