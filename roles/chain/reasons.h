/* reasons.h: why tokens move.  The names are public (docs/reference/movements.md); the numbers are not. */
#ifndef DSDN_ROLES_CHAIN_REASONS_H
#define DSDN_ROLES_CHAIN_REASONS_H

#define DSDN_MOVE_LIST(X)                                                                                    \
    X(transfer)                                                                                              \
    X(faucet)                                                                                                \
    X(sponsorship)                                                                                           \
    X(grant)                                                                                                 \
    X(gas)                                                                                                   \
    X(transfer_fee)                                                                                          \
    X(row_fee)                                                                                               \
    X(proof_fee)                                                                                             \
    X(inclusion_fee)                                                                                         \
    X(unjail_fee)                                                                                            \
    X(vote_fee)                                                                                              \
    X(fee_share)                                                                                             \
    X(row_deposit)                                                                                           \
    X(rent_prepayment)                                                                                       \
    X(rent)                                                                                                  \
    X(escrow)                                                                                                \
    X(bond)                                                                                                  \
    X(refund)                                                                                                \
    X(receipt)                                                                                               \
    X(reward)                                                                                                \
    X(reward_share)                                                                                          \
    X(royalty)                                                                                               \
    X(validator_reward)                                                                                      \
    X(mining_reward)                                                                                         \
    X(subsidy)                                                                                               \
    X(stake)                                                                                                 \
    X(unbonding)                                                                                             \
    X(delegation)                                                                                            \
    X(withdrawal)                                                                                            \
    X(slash)                                                                                                 \
    X(penalty)                                                                                               \
    X(forfeit)                                                                                               \
    X(award)                                                                                                 \
    X(mint)                                                                                                  \
    X(burn)

enum dsdn_move_reason {
#define X(name) DSDN_MOVE_##name,
    DSDN_MOVE_LIST(X)
#undef X
};

#define X(name) +1
enum { DSDN_MOVE_CNT = 0 DSDN_MOVE_LIST(X) };
#undef X

#endif
