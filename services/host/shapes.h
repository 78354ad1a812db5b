/* shapes.h: the responses that several servers share, in the notation of schema.h. */
#ifndef DSDN_SERVICES_HOST_SHAPES_H
#define DSDN_SERVICES_HOST_SHAPES_H

/* A group of counters, which docs/reference/metrics.md names. */
#define SHAPE_FIGURES "{*:integer}"

/* ---- views/reports/rewards.c and views/network/chain_calls.c ---- */

#define SHAPE_SUM   "{units:decimal count:integer}"
#define SHAPE_STORY "story:[{step:string time_ms:decimal? message_id:string message_en:string}]"
#define SHAPE_REWARD                                                                                                     \
    "receipt:hex? stage:string kind:string units:decimal payer:hex since_ms:decimal? made_ms:decimal? ends_ms:decimal? " \
    "paid_ms:decimal? refused:string? why:string? why_id:string? advice:string? advice_id:string?"
#define SHAPE_REWARDS                                                                                        \
    "summary:{id:hex earned:decimal receipts_paid:integer last_paid_ms:decimal uncollected:" SHAPE_SUM       \
    " unsigned:" SHAPE_SUM " undrawn:" SHAPE_SUM " unclaimed:" SHAPE_SUM " claimed:" SHAPE_SUM               \
    " refused:" SHAPE_SUM " partial:boolean next_receipt_ms:decimal? forfeited:decimal? fine:decimal?} "     \
    "details:{rewards:[{" SHAPE_REWARD "}] more:boolean " SHAPE_STORY "}"
#define SHAPE_RECEIPT "summary:{stage:string} details:{node:hex " SHAPE_REWARD " " SHAPE_STORY "}"
#define SHAPE_LEASE                                                                                                        \
    "summary:{} details:{owner:hex funds:decimal left:decimal spare:decimal bytes:decimal price:decimal until_ms:decimal " \
    "declared:decimal? debt:decimal? arrears_ms:decimal? deletion_ms:decimal? over:boolean " SHAPE_STORY "}"
#define SHAPE_CHAIN                                                                                              \
    "summary:{stake:decimal? role:integer? class:integer|null? known:boolean? banned:boolean? cooling:boolean? " \
    "banned_until_ms:decimal? cooldown_until_ms:decimal? faults:integer? convictions:integer? slashed:decimal? " \
    "barred_until_ms:decimal?} details:{address:hex}"

/* ---- views/reports/account.c ---- */

#define SHAPE_HEAD                                                                                           \
    "head:{sequence:integer|null time_ms:integer governance:boolean market:boolean ledger:boolean? "         \
    "price:{usd:string source:string}|null?}"
#define SHAPE_DELEGATIONS                                                                                    \
    "{" SHAPE_HEAD                                                                                           \
    " delegations:[{validator:hex name:string status:string commission_bps:integer amount:decimal "          \
    "pending:decimal pending_until_ms:integer|null rewards:decimal created_height:integer created_ms:integer|null}]}"
#define SHAPE_DELEGATOR_REWARDS                                                                              \
    "{" SHAPE_HEAD " rewards:[{validator:hex name:string rewards:decimal}] rewards_total:decimal}"
#define SHAPE_UNBONDING                                                                                      \
    "{" SHAPE_HEAD " unbonding:[{kind:string from:hex amount:decimal due_ms:integer|null}]}"

/* ---- host_write_peers ---- */

#define SHAPE_CENSUS "{total:integer by_role:" SHAPE_FIGURES " by_class:" SHAPE_FIGURES "}"
#define SHAPE_PEERS                                                                                           \
    "peers:{node_id:hex port:integer state:string signs:[string] operational:boolean missing_roles:[string] " \
    "connected:" SHAPE_CENSUS " known:" SHAPE_CENSUS                                                          \
    " received_bytes:integer sent_bytes:integer reach:object? "                                               \
    "soft:[{sequence:integer hash:hex signer:hex transactions:integer bytes:integer received_ms:integer}]? heights:object?}?"

#endif
