#include "products/phantom/wallet/fund.h"

#include "products/phantom/wallet/request.h"

#include <stdlib.h>

#define OUTPUT_LEN   (PHANTOM_OUTPUT_MAX - PHANTOM_DATUM_MAX)
#define SEARCH_STEPS 100000u

struct selection {
    const struct phantom_coin *coins; /* by descending worth */
    size_t coin_cnt;
    uint64_t rate;
    uint32_t input_len, input_max;
    uint32_t cnt;
    size_t chosen[PHANTOM_TX_ITEMS_MAX];
    uint64_t sum; /* of the worth of the chosen */
};

/* A coin's value less the fee for spending it. */
static uint64_t coin_worth(const struct selection *s, const struct phantom_coin *coin)
{
    uint64_t cost = s->rate * (s->input_len + coin->datum.len);
    return coin->value > cost ? coin->value - cost : 0;
}

static uint64_t worth(const struct selection *s, size_t i)
{
    return coin_worth(s, &s->coins[i]);
}

static void choose(struct selection *s, size_t i)
{
    s->chosen[s->cnt++] = i;
    s->sum += worth(s, i);
}

static int by_descending_worth(const void *a, const void *b, void *selection)
{
    uint64_t first = coin_worth(selection, a), second = coin_worth(selection, b);
    return (first < second) - (first > second);
}

/* A bounded depth-first search for coins that are worth from `least` to `most`. */
static bool choose_exactly(struct selection *s, uint64_t least, uint64_t most)
{
    size_t next = 0;
    s->cnt = 0;
    s->sum = 0;
    for (uint32_t step = 0; step < SEARCH_STEPS && (s->sum < least || !s->cnt); step++) {
        if (next < s->coin_cnt && s->cnt < s->input_max) {
            if (worth(s, next) && s->sum + worth(s, next) <= most) choose(s, next);
            next++;
        } else if (s->cnt) {
            next = s->chosen[--s->cnt];
            s->sum -= worth(s, next++);
        } else {
            return false;
        }
    }
    return s->sum >= least && s->cnt;
}

/* Takes the largest coins until one more suffices, and then the smallest that does. */
static bool choose_few(struct selection *s, uint64_t least)
{
    s->cnt = 0;
    s->sum = 0;
    for (size_t i = 0; i < s->coin_cnt && s->cnt < s->input_max && worth(s, i); i++) {
        bool last = s->sum + worth(s, i) >= least;
        while (last && i + 1 < s->coin_cnt && s->sum + worth(s, i + 1) >= least) i++;
        choose(s, i);
        if (last) return true;
    }
    return false;
}

static int too_little(const struct selection *s, uint64_t needed, struct dsdn_error *error)
{
    uint64_t total = 0;
    for (size_t i = 0; i < s->coin_cnt && total < PHANTOM_CAP_MAX; i++) total += worth(s, i);
    if (total >= needed && s->cnt == s->input_max)
        return dsdn_fail(error, DSDN_E_AGAIN,
                         "this needs more than %u coins; merge some first by paying `all` to an address of your own",
                         s->input_max);
    return dsdn_fail(error, DSDN_E_AGAIN, "not enough coins: %s PC are needed with the fee, and %s PC can be spent",
                     phantom_amount(needed).text, phantom_amount(total).text);
}

int phantom_draft_fund(struct phantom_draft *draft, const struct phantom_funding *funding, struct dsdn_error *error)
{
    const struct phantom_rates *rates = &funding->rates;
    uint32_t base_len = phantom_draft_len(draft), witness_len = phantom_policy_witness_len(&draft->policy);
    struct selection s = {.coins = funding->coins, .coin_cnt = funding->coin_cnt, .rate = rates->fee_per_byte,
                          .input_len = PHANTOM_KEY_INPUT_LEN - 65 + dsdn_varint_len(witness_len) + witness_len};
    s.input_max = (PHANTOM_TX_MAX - base_len - OUTPUT_LEN) / (s.input_len + PHANTOM_DATUM_MAX);
    if (s.input_max > PHANTOM_TX_ITEMS_MAX) s.input_max = PHANTOM_TX_ITEMS_MAX;
    if (s.coin_cnt) qsort_r(funding->coins, s.coin_cnt, sizeof *funding->coins, by_descending_worth, &s);

    uint64_t needed = draft->amount + s.rate * base_len, change_fee = s.rate * OUTPUT_LEN;
    for (uint32_t i = 0; !funding->sweep && i < draft->output_cnt; i++) {
        if (draft->outputs[i].value < rates->output_least)
            return dsdn_fail(error, DSDN_E_USAGE, "the smallest payment is %s PC", phantom_amount(rates->output_least).text);
        if (draft->outputs[i].value > PHANTOM_CAP_MAX) return dsdn_fail(error, DSDN_E_USAGE, "the amount exceeds all coins");
        needed += draft->outputs[i].value;
    }
    /* Giving up less than change would cost to make and to spend is a gain. */
    uint64_t gain = change_fee + s.rate * s.input_len, with_change = change_fee + rates->output_least;

    if (funding->sweep) {
        choose_few(&s, UINT64_MAX);
        if (s.sum < needed + rates->output_least) return too_little(&s, needed + rates->output_least, error);
        draft->outputs[0].value = s.sum - needed;
    } else if (choose_exactly(&s, needed, needed + gain)) {
        /* no change */
    } else if (choose_few(&s, needed + with_change)) {
        draft->outputs[draft->output_cnt++] =
            (struct phantom_draft_output){.value = s.sum - needed - change_fee, .address = funding->change};
    } else if (funding->immature || !choose_few(&s, needed)) { /* a rest too small for change goes to the fee */
        return too_little(&s, funding->immature ? needed + with_change : needed, error);
    }
    for (uint32_t i = 0; i < s.cnt; i++) draft->inputs[draft->input_cnt++] = s.coins[s.chosen[i]];
    phantom_draft_sort(draft);
    return 0;
}
