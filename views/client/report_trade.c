/* report_trade.c: what a transaction on the market asks for, and what follows from it (preview.h). */
#include "views/client/preview.h"

#include "roles/amount.h"
#include "roles/book/book.h"
#include "roles/market/queries.h"
#include "views/client/wallet.h"

#define SETTING(r, name) dsdn_whole(DSDN_SETTING((r)->state, name))
#define AMOUNT(r, units) amount_text(usd_rate_of((r)->state, (r)->now_ms), (units), (char[AMOUNT_TEXT_LEN]){0})
#define PERCENT(bps)     percent_text((bps), (char[AMOUNT_TEXT_LEN]){0})
#define DATE(r, ms)      report_date((r)->words, (ms), (char[REPORT_DATE_LEN]){0})
#define DURATION(r, ms)  report_duration((r)->words, (ms), (char[REPORT_DURATION_LEN]){0})

static void print_quote(const struct report *r, const struct trade *t)
{
    report_field(r, t->action == TRADE_ORDER ? TR(r, "order") : TR(r, "offer"), TR(r, "%s for %s"), TR_COUNTED(r, t->slots, "slot", "slots"),
                 TR_COUNTED(r, t->hours, "hour", "hours"));
    report_field(r, TR(r, "tier"), "%s", dsdn_tier_name(t->tier));
    report_field(r, TR(r, "programs"), "%s", t->programs > 1 ? TR(r, "all, including images and services") : t->programs ? TR(r, "WebAssembly, matrix products and Linux") : TR(r, "WebAssembly and matrix products"));
    report_field(r, t->action == TRADE_ORDER ? TR(r, "at most") : TR(r, "at least"), TR(r, "%s for one slot and one hour"), AMOUNT(r, t->price));
    dsdn_text_member_u64(r->json, "matched_slots", t->matched_slots);
    dsdn_text_member_decimal(r->json, "matched_value", t->matched_value);
}

void report_trade_request(const struct report *r, const struct preview *p)
{
    const struct trade *t = &p->trade;
    char key[65];
    dsdn_hex_encode(p->target, 32, key);
    dsdn_text_member_hex(r->json, "id", p->target, 32);
    switch (t->action) {
    case TRADE_ORDER:
    case TRADE_OFFER: print_quote(r, t); break;
    case TRADE_CANCEL:
    case TRADE_END: report_field(r, TR(r, "cancel"), "%s", key); break;
    case TRADE_CHALLENGE: report_field(r, TR(r, "challenge"), "%s", key); break;
    case TRADE_PUBLISH:
        report_field(r, TR(r, "publish"), "%s", key);
        report_own_text(r, TR(r, "name"), p->name);
        report_field(r, TR(r, "royalty"), "%s", AMOUNT(r, t->price));
        break;
    }
    if (p->amount) report_field(r, TR(r, "held"), "%s", AMOUNT(r, p->amount));
}

static void note_quote(const struct report *r, const struct preview *p)
{
    const struct trade *t = &p->trade;
    uint32_t rest = t->slots - t->matched_slots;
    if (t->matched_slots)
        report_note(r, "matches", TR(r, "As the book stands, contracts for %s begin at once, for %s in all."), TR_COUNTED(r, t->matched_slots, "slot", "slots"),
                    AMOUNT(r, t->matched_value));
    if (rest && t->expiry_ms)
        report_note(r, "waits", TR(r, "%s will wait in the book until %s, and can become contracts at any time.  `dsdn market cancel` ends that."),
                    TR_COUNTED(r, rest, "slot", "slots"), DATE(r, t->expiry_ms));
    else if (rest)
        report_note(r, "rest_dropped", TR(r, "%s will find no match, and will not wait in the book without --expires."), TR_COUNTED(r, rest, "slot", "slots"));
    if (t->action == TRADE_OFFER) {
        report_note(r, "obligation", "%s", TR(r, "A node cannot cancel a contract.  It earns nothing for a window that it fails, and a breach costs the holdback and reputation."));
        return;
    }
    if (p->returned) report_note(r, "returned", TR(r, "%s of the held amount then return at once."), AMOUNT(r, p->returned));
    report_note(r, "paid_idle", "%s", TR(r, "Slots are paid whether you use them or not.  Cancelling a contract returns the hours after the current one."));
    report_note(r, "service_level", TR(r, "Failed windows are not paid.  If more than %u of %u fail, the node's holdback returns to you too."),
                dsdn_tier_allowed(t->tier, t->hours), DSDN_CONTRACT_WINDOWS * t->hours);
}

static void note_challenge(const struct report *r, const struct preview *p)
{
    report_note(r, "vote", TR(r, "Validators run the program again, and vote for %s."), DURATION(r, SETTING(r, task_vote_ms)));
    report_note(r, "if_wrong", "%s", TR(r, "If they find the result wrong, the worker is slashed and not paid, and the bond returns."));
    report_note(r, "if_right", TR(r, "If they find it right, you lose %s of the bond: %s.  After a tie or without a quorum the result stands."),
                PERCENT(SETTING(r, slash_accusation_bps)), AMOUNT(r, dsdn_bps_of(p->amount, SETTING(r, slash_accusation_bps))));
    report_note(r, "vote_fee", TR(r, "Unless they find it wrong, the validators also keep %s of the bond for their work."),
                AMOUNT(r, dsdn_book_least(dsdn_task_vote_fee(r->state, r->now_ms), p->amount)));
}

void report_trade_effects(const struct report *r, const struct preview *p)
{
    switch (p->trade.action) {
    case TRADE_ORDER:
    case TRADE_OFFER: note_quote(r, p); break;
    case TRADE_CANCEL: report_note(r, "contracts_stay", "%s", TR(r, "It leaves the book.  Contracts that it has become already continue.")); break;
    case TRADE_END: report_note(r, "last_hour", TR(r, "The contract ends on %s, and is paid until then.  This cannot be undone."), DATE(r, p->due_ms)); break;
    case TRADE_CHALLENGE: note_challenge(r, p); break;
    case TRADE_PUBLISH:
        report_note(r, "permanent", "%s", TR(r, "The name and the royalty cannot be changed or withdrawn.  The model runs as long as you keep its file stored."));
        report_note(r, "public", "%s", TR(r, "The program is public: whoever runs a copy without naming the model pays no royalty."));
        break;
    }
}
