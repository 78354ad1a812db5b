/* ledger.h: what all catalogues of declare_catalogue.h have in common: numbered rules, and the built-in events and tables. */
#ifndef DSDN_STATEMACHINE_LEDGER_H
#define DSDN_STATEMACHINE_LEDGER_H

#include "statemachine/catalogue.h"
#include "statemachine/system.h"

/* The protocol version of a ledger's rules number n, from 1 on.  The major number selects the engine's own rules. */
#define DSDN_RULES(n)             DSDN_PROTOCOL(5, (n), 0)
#define DSDN_RULES_NUMBER(version) ((uint16_t)((version) >> 16))

#define DSDN_TYPE_CHECKPOINT_DECLARED 0x0003
#define DSDN_TYPE_RULES_APPROVED      0x0035
#define DSDN_TYPE_APPROVERS_PROPOSED  0x0036
#define DSDN_TYPE_APPROVAL_WITHDRAWN  0x0037
#define DSDN_TYPE_APPROVERS_ADOPTED   0x0038
#define DSDN_TYPE_REFERENCES_ADOPTED  0x0039 /* 0x003A is in log/reference.h */
#define DSDN_TYPE_STRICT_ANNOUNCED    0x003B
#define DSDN_TYPE_ATOMIC              0x003C
#define DSDN_TYPE_SEQUENCER_CHANGED   0x003D
#define DSDN_TYPE_RULES_PUBLISHED     0x003E
#define DSDN_TYPE_RULES_ADOPTED       0x003F

/* The numbers of a ledger's first own event and table. */
#define DSDN_LEDGER_EVENTS 12u
#define DSDN_LEDGER_TABLES (DSDN_SYSTEM_TABLES + 5u)

#define DSDN_APPROVERS_MAX 64u

/* A WebAssembly module fits in one event, and the state has it in pieces. */
#define DSDN_RULES_MODULE_MAX  500000u
#define DSDN_RULES_PIECE       255u
#define DSDN_RULES_PIECES(len) (((len) + DSDN_RULES_PIECE - 1) / DSDN_RULES_PIECE)

static inline bool dsdn_is_ledger(const struct dsdn_catalogue *catalogue)
{
    int event = dsdn_event_find(catalogue->events, DSDN_TYPE_RULES_ADOPTED);
    return event >= 0 && strcmp(catalogue->events->events[event].name, "RulesAdopted") == 0;
}

static inline dsdn_outcome dsdn_ledger_declare_root(struct dsdn_state *s, uint64_t sequence, const uint8_t root[32])
{
    uint8_t key[dsdn_sys_KEY_LEN_attestation] = {0}; /* the sequencer is the zero key */
    dsdn_store64_be(key, sequence);
    if (sequence % (uint64_t)DSDN_SETTING(s, attest_every) || sequence >= dsdn_head(s)->sequence ||
        dsdn_sys_attestation_find(s, key) != DSDN_NO_ROW)
        return DSDN_OUTCOME_CONFLICT;
    memcpy(dsdn_sys_attestation_edit(s, dsdn_sys_attestation_insert(s, key))->root, root, 32);
    return DSDN_OUTCOME_OK;
}

static inline dsdn_outcome dsdn_ledger_adopt(struct dsdn_state *s, uint16_t rules)
{
    uint8_t key[dsdn_sys_KEY_LEN_upgrade] = {0}; /* height 0 has passed, so the next batch activates it */
    if (DSDN_RULES(rules) <= dsdn_head(s)->version) return DSDN_OUTCOME_NO_EFFECT;
    if (s->tables[dsdn_sys_TABLE_upgrade].live_cnt) return DSDN_OUTCOME_CONFLICT;
    dsdn_store64_be(key + sizeof(uint64_t), DSDN_RULES(rules));
    dsdn_sys_upgrade_insert(s, key);
    return DSDN_OUTCOME_OK;
}

/* The reducer of all built-in events. */
dsdn_outcome dsdn_ledger_reduce(struct dsdn_context *c);

#endif
