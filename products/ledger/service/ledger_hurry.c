#include "products/ledger/service/ledger_hurry.h"

#include "statemachine/overdue.h"
#include "statemachine/system.h"

bool ledger_hurry_wanted(struct ledger_hurry *h, const struct dsdn_state *s)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    if (head->sequence == h->next) return h->is_wanted;
    if (head->version != h->version) h->stretch_end = 0;
    h->next = head->sequence;
    h->version = head->version;

    if (!dsdn_deadlines_overdue(s, 1)) {
        h->stretch_end = 0;
        h->is_wanted = false;
    } else if (head->sequence >= h->stretch_end) {
        const uint32_t cnt = dsdn_deadlines_overdue(s, UINT32_MAX);
        h->is_wanted = !h->stretch_end || (uint64_t)cnt + LEDGER_HURRY_STRETCH <= h->overdue_cnt;
        h->stretch_end = head->sequence + LEDGER_HURRY_STRETCH;
        h->overdue_cnt = cnt;
    }
    return h->is_wanted;
}
