#include "services/sequencer/fees.h"

#include "adapters/account.h"

enum {
    PRICES_MIN = 3,
    NOISE_NANO = DSDN_SPENDING_USUAL_PRICE /
                 4 /* a reading may be a submission ahead of the count of gas, or behind it */
};

static void begin_period(struct fees *f, uint64_t gas)
{
    f->priced.paid_utia = f->paid_utia;
    f->priced.gas = gas;
}

void fees_note(struct fees *f, uint64_t balance_utia, uint64_t gas)
{
    if (f->is_measured && balance_utia <= f->balance_utia)
        f->paid_utia += f->balance_utia - balance_utia;
    else
        begin_period(f, gas);
    f->is_measured = true;
    f->balance_utia = balance_utia;
    if (f->paid_utia == f->priced.paid_utia || gas == f->priced.gas) return;
    __extension__ unsigned __int128 nano =
        (unsigned __int128)(f->paid_utia - f->priced.paid_utia) * 1000000000 / (gas - f->priced.gas);
    f->prices_nano[f->price_cnt++ % FEES_PRICES] = nano < UINT64_MAX ? (uint64_t)nano : UINT64_MAX;
    begin_period(f, gas);
}

static uint64_t lower_median(const uint64_t *values, uint64_t cnt)
{
    uint64_t median = UINT64_MAX;
    for (uint64_t i = 0; i < cnt; i++) {
        uint64_t not_above = 0;
        for (uint64_t k = 0; k < cnt; k++) not_above += values[k] <= values[i];
        if (2 * not_above >= cnt && values[i] < median) median = values[i];
    }
    return median;
}

uint64_t fees_price_nano(const struct fees *f)
{
    if (f->price_cnt < PRICES_MIN) return 0;
    const uint64_t price =
        lower_median(f->prices_nano, f->price_cnt < FEES_PRICES ? f->price_cnt : FEES_PRICES);
    return price > DSDN_SPENDING_USUAL_PRICE + NOISE_NANO ? price : 0;
}
