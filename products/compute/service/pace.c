#include "products/compute/service/pace.h"

#include <sys/param.h>

/* A renewal refills the balance for a day, long before only this share of it is left. */
enum { DAY_S = 86400, LOW_SHARE = 4, LOW_MIN = 2 * PACE_RESERVE };

uint64_t service_pace_ms(struct service_funds funds)
{
    uint64_t low = MIN(funds.most_saves, DAY_S / funds.save_s) / LOW_SHARE;
    if (funds.saves >= MAX(low, LOW_MIN)) return 0;
    return funds.saves > PACE_RESERVE ? funds.left_ms / (funds.saves - PACE_RESERVE) : UINT64_MAX;
}
