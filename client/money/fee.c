#include "client/money/fee.h"

#include "roles/amount.h"
#include "roles/dsdn.h"

uint64_t client_fee_bound(const struct dsdn *a, uint32_t event, uint32_t payload_len, uint64_t cnt)
{
    const struct payer payer = client_payer(a);
    return dsdn_capped_mul(payer_fee(&payer, payer_event_gas(event, payload_len)), cnt);
}

uint64_t client_fee_of(const struct dsdn *a, uint32_t event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t payload[4096], version = dsdn_event_newest(desc, dsdn_head(follower_state(&a->follower))->version);
    uint32_t len;
    if (dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, NULL)) len = sizeof payload;
    return client_fee_bound(a, event, len, 1);
}
