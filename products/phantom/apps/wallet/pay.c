/* pay.c: the command `pay`, which also writes the drafts of payments. */
#include "products/phantom/apps/wallet/wallet.h"

#include <stdlib.h>

#define LARGEST_PAYMENT_LEN ((uint64_t)PHANTOM_TX_ITEMS_MAX * (PHANTOM_KEY_INPUT_LEN + PHANTOM_DATUM_MAX) + 200)

struct payment {
    struct phantom_request request;
    struct wallet_source source;
    bool sweep;
};

static int read_amount(struct payment *p, const char *text, struct dsdn_error *error)
{
    uint64_t amount = 0;
    p->sweep = text && strcmp(text, "all") == 0;
    int rc = text && !p->sweep ? phantom_amount_parse(&amount, text, error) : 0;
    if (rc) return rc;
    if (!text && !p->request.amount) return dsdn_fail(error, DSDN_E_USAGE, "give the amount in PC after the address, or `all`");
    if (text && p->request.amount && amount != p->request.amount)
        return dsdn_fail(error, DSDN_E_USAGE, "the request asks for %s PC, which is not the amount given",
                         phantom_amount(p->request.amount).text);
    if (text) p->request.amount = amount;
    return 0;
}

static int read_source(const struct wallet *w, struct wallet_source *source, struct dsdn_error *error)
{
    const char *from = w->o->from;
    if (!from || strcmp(from, "wallet") == 0) return 0;
    if (strcmp(from, "payout") == 0) return source->role = PHANTOM_ROLE_PAYOUT, 0;
    struct phantom_address address;
    struct dsdn_error cause;
    if (phantom_address_parse(&address, from, &cause))
        return dsdn_fail(error, DSDN_E_USAGE, "--from takes wallet, payout or a shared address (%s)", cause.message);
    const struct phantom_book_entry *entry = phantom_book_find(&w->book, address.lock);
    if (!entry || !entry->policy)
        return dsdn_fail(error, DSDN_E_USAGE, "the wallet has no policy for the address in --from; add it with `address --policy`");
    if (!w->o->draft) return dsdn_fail(error, DSDN_E_USAGE, "shared coins are spent through a draft; use `draft create`");
    return phantom_policy_parse(&source->policy, entry->policy, strlen(entry->policy), error);
}

static int read_payment(const struct wallet *w, const struct cli_arguments *arguments, struct payment *p, struct dsdn_error *error)
{
    char *text;
    size_t len;
    int rc = wallet_text_argument(arguments->items[0], 2 * (size_t)PHANTOM_REQUEST_MAX, &text, &len, error);
    if (!rc) rc = phantom_request_parse(&p->request, text, len, error);
    free(text);
    if (!rc) rc = read_amount(p, arguments->cnt > 1 ? arguments->items[1] : NULL, error);
    if (!rc) rc = read_source(w, &p->source, error);
    if (w->o->no_payjoin || w->o->draft) p->request.endpoint[0] = 0;
    if (!rc && p->request.endpoint[0]) rc = wallet_check_endpoint(p->request.endpoint, error);
    if (!rc && p->request.address.silent && p->source.policy.node_cnt)
        rc = dsdn_fail(error, DSDN_E_USAGE, "shared coins cannot pay a silent address; ask for an ordinary one");
    return rc;
}

static int fund_in(struct wallet *w, const struct payment *p, uint32_t shard, struct phantom_draft *draft, struct dsdn_error *error)
{
    *draft = (struct phantom_draft){.type = PHANTOM_TYPE_utxo_tx_submitted, .shard = (uint8_t)shard, .output_cnt = 1,
                                    .outputs = {{.value = p->request.amount, .address = p->request.address}}};
    return wallet_fund(w, draft, &p->source, WALLET_MATURE, p->sweep, error);
}

/* Returns the shard outside `excluded` in which most can be spent, or PHANTOM_SHARDS_MAX if there is none. */
static uint32_t richest_shard(const struct wallet *w, const struct wallet_source *source, uint64_t excluded)
{
    uint32_t best = PHANTOM_SHARDS_MAX;
    uint64_t most = 0;
    for (uint32_t shard = 0; shard < PHANTOM_SHARDS_MAX; shard++) {
        uint64_t sum = excluded >> shard & 1 ? 0 : wallet_spendable(w, source, shard);
        if (sum > most) best = shard, most = sum;
    }
    return best;
}

/* The transactions that bring coins into the payment's shard. */
struct moves {
    uint32_t cnt;
    struct phantom_draft drafts[PHANTOM_SHARDS_MAX];
};

static const struct phantom_draft_output *moved_output(const struct phantom_draft *draft)
{
    return &draft->outputs[draft->outputs[0].address.shard == draft->shard];
}

static bool has_arrived(const struct wallet *w, const void *goal)
{
    const struct moves *moves = goal;
    for (const struct phantom_draft *draft = moves->drafts; draft < moves->drafts + moves->cnt; draft++) {
        const struct phantom_draft_output *output = moved_output(draft);
        size_t i = 0;
        while (i < w->coin_cnt && (w->coins[i].shard != output->address.shard || w->coins[i].coin.value != output->value ||
                                   !dsdn_equal32(w->coins[i].coin.lock, output->address.lock)))
            i++;
        if (i == w->coin_cnt) return false;
    }
    return true;
}

/* Drafts a move of `lacking`, or all there is, from one shard to a key of the wallet in the payment's shard.
 * AGAIN if the shard has too little for a transaction. */
static int draft_move(struct wallet *w, const struct payment *p, uint32_t from, uint64_t lacking,
                      struct phantom_draft *draft, struct dsdn_error *error)
{
    struct payment own = {.source = p->source,
                          .request.amount =
                              lacking < w->rates.output_least ? w->rates.output_least : lacking};
    phantom_book_issue(&w->book, p->source.role == PHANTOM_ROLE_PAYOUT ? PHANTOM_CHAIN_PAYOUT : PHANTOM_CHAIN_CHANGE,
                       p->request.address.shard, &own.request.address);
    int rc = p->sweep ? DSDN_E_AGAIN : fund_in(w, &own, from, draft, error);
    own.sweep = true;
    return rc == DSDN_E_AGAIN ? fund_in(w, &own, from, draft, error) : rc;
}

static int plan_moves(struct wallet *w, const struct payment *p, uint64_t lacking, struct moves *moves,
                      struct dsdn_error *error)
{
    uint64_t moved = 0, emptied = UINT64_C(1) << p->request.address.shard;
    for (uint32_t from;
         moved < lacking && (from = richest_shard(w, &p->source, emptied)) < PHANTOM_SHARDS_MAX;) {
        int rc = draft_move(w, p, from, lacking - moved, &moves->drafts[moves->cnt], error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
        if (!rc) moved += moved_output(&moves->drafts[moves->cnt++])->value;
        emptied |= UINT64_C(1) << from;
    }
    return 0;
}

/* Fails if the payment could not be funded after these moves, whose fees would then be wasted. */
static int check_moves(struct wallet *w, const struct payment *p, const struct moves *moves,
                       struct dsdn_error *error)
{
    struct phantom_draft draft;
    size_t coin_cnt = w->coin_cnt;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < moves->cnt; i++) {
        const struct phantom_draft_output *output = moved_output(&moves->drafts[i]);
        struct wallet_coin coin = {.coin.value = output->value, .shard = output->address.shard};
        memcpy(coin.coin.lock, output->address.lock, 32);
        rc = wallet_add_coin(w, coin, error);
    }
    if (!rc) rc = fund_in(w, p, p->request.address.shard, &draft, error);
    w->coin_cnt = coin_cnt;
    return rc;
}

static int send_moves(struct wallet *w, struct moves *moves, struct dsdn_error *error)
{
    for (struct phantom_draft *draft = moves->drafts; draft < moves->drafts + moves->cnt; draft++) {
        const struct phantom_draft_output *moved = moved_output(draft);
        fprintf(stderr, "Moving %s PC from shard %u to shard %u first.\n", phantom_amount(moved->value).text,
                draft->shard, moved->address.shard);
        int rc = wallet_send(w, draft, error);
        if (rc) return rc;
        wallet_forget_record(w);
    }
    return wallet_await(w, has_arrived, moves,
                        "nothing was paid yet: your coins did not arrive in the receiver's shard", error);
}

/* Brings more coins into the payment's shard, if it lacks them and other shards have some. */
static int gather(struct wallet *w, const struct payment *p, struct dsdn_error *error)
{
    uint32_t to = p->request.address.shard;
    uint64_t there = wallet_spendable(w, &p->source, to), total = 0;
    uint64_t wanted = p->request.amount + w->rates.fee_per_byte * LARGEST_PAYMENT_LEN + w->rates.output_least;
    for (uint32_t shard = 0; shard < PHANTOM_SHARDS_MAX; shard++) total += wallet_spendable(w, &p->source, shard);
    if (total == there || there >= wanted) return 0;
    if (total < p->request.amount)
        return dsdn_fail(error, DSDN_E_AGAIN, "not enough coins: %s PC can be spent in all shards together", phantom_amount(total).text);
    if (w->o->draft)
        return dsdn_fail(error, DSDN_E_AGAIN, "this payment needs more coins in shard %u; first pay them to `address --shard %u`", to, to);
    if (!w->shards[to].followed)
        return dsdn_fail(error, DSDN_E_AGAIN, "this payment must be made in shard %u, which is not open or not followed by the node", to);

    struct moves *moves = calloc(1, sizeof *moves);
    if (!moves) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the moves between shards");
    int rc = plan_moves(w, p, wanted - there, moves, error);
    if (!rc) rc = check_moves(w, p, moves, error);
    if (!rc) rc = send_moves(w, moves, error);
    free(moves);
    return rc;
}

static int fund(struct wallet *w, const struct payment *p, struct phantom_draft *draft, struct dsdn_error *error)
{
    uint32_t to = p->request.address.shard, other = richest_shard(w, &p->source, UINT64_C(1) << to);
    bool same_shard_only = p->request.address.silent || p->request.endpoint[0];
    int rc = fund_in(w, p, to, draft, error);
    if (rc == DSDN_E_AGAIN && !same_shard_only && other < PHANTOM_SHARDS_MAX) rc = fund_in(w, p, other, draft, error);
    if (rc != DSDN_E_AGAIN) return rc;
    rc = gather(w, p, error);
    return rc ? rc : fund_in(w, p, to, draft, error);
}

static void say_what_stays(const struct wallet *w, const struct payment *p, const struct phantom_draft *draft)
{
    uint64_t rest = 0;
    for (uint32_t shard = 0; shard < PHANTOM_SHARDS_MAX; shard++) rest += shard == draft->shard ? 0 : wallet_spendable(w, &p->source, shard);
    if (rest)
        fprintf(stderr, "One transaction spends from one shard, so %s PC stay in other shards. Run the command again to pay them.\n",
                phantom_amount(rest).text);
    uint64_t immature = 0, unused = 0;
    for (size_t i = 0; i < w->coin_cnt; i++) {
        const struct wallet_coin *coin = &w->coins[i];
        if (!wallet_source_has(&p->source, coin)) continue;
        if (!wallet_is_mature(w, coin))
            immature += coin->coin.value;
        else if (coin->shard == draft->shard && !phantom_draft_spends(draft, &coin->coin))
            unused += coin->coin.value;
    }
    if (unused)
        fprintf(stderr,
                "%s PC stay in coins that do not fit into this transaction or are not worth their fee.\n",
                phantom_amount(unused).text);
    if (immature)
        fprintf(stderr, "%s PC stay, because they are not mature yet.\n", phantom_amount(immature).text);
}

int wallet_pay(struct wallet *w, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct payment p = {0};
    struct phantom_draft draft;
    int rc = read_payment(w, arguments, &p, error);
    if (!rc && !w->o->draft) rc = wallet_check_payee(w, &p.request.address, error);
    if (!rc && !w->o->draft) rc = wallet_unlock(w, 1u << p.source.role, error);
    if (!rc) rc = wallet_sync(w, error);
    if (!rc) rc = wallet_settle(w, error);
    if (!rc) rc = fund(w, &p, &draft, error);
    if (rc) return rc;
    if (p.sweep) say_what_stays(w, &p, &draft);
    if (p.sweep) wallet_warn_of_unseen_shards(w);
    if (w->o->draft) return wallet_write_draft(w, &draft, w->o->draft, error);

    struct wallet_result result = {.verb = "Paid", .amount = p.sweep ? draft.outputs[0].value : p.request.amount,
                                   .fee = phantom_draft_fee(&draft)};
    if (p.request.endpoint[0]) {
        rc = wallet_sign(w, &draft, error);
        if (!rc) rc = wallet_payjoin(w, &draft, p.request.endpoint, &result.payjoin, error);
    } else {
        rc = wallet_send(w, &draft, error);
    }
    return rc ? rc : wallet_report(w, &draft, result, error);
}
