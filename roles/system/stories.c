/* stories.c: what the generator tells about declared roots and protocol versions. */
#include "roles/generator/model.h"
#include "roles/rules.h"

void story_checkpoint(struct generator *g)
{
    if (!g->root_fresh) return;
    g->root_fresh = false;
    struct dsdn_ev_checkpoint_declared e = {g->root_sequence, g->root};
    if (!put(g, NULL, dsdn_EVENT_checkpoint_declared, &e) || !speaks(g)) return;
    for (uint32_t i = 0; i < VALIDATOR_CNT; i++)
        if (!put(g, &g->validators[i], dsdn_EVENT_checkpoint_declared, &e)) return;
}

static bool set_threshold(struct generator *g, uint8_t threshold)
{
    static const uint8_t nobody[32];
    const struct author *others[] = {&g->founders[1], &g->founders[2]};
    uint8_t bytes[96 * SEAL_MAX];
    struct seal seals[SEAL_MAX];
    struct dsdn_ev_founder_changed e = {
        .old_key = nobody, .new_key = nobody, .threshold = threshold, .approvals = approvals_make(others, 2, bytes, seals)};
    return put_sealed(g, &g->founders[0], dsdn_EVENT_founder_changed, &e, "approvals", seals, 2);
}

/* Versions are scheduled far ahead and withdrawn again, so that no program ever has to know them. */
void story_upgrade(struct generator *g)
{
    enum { VERSIONS = 2 };
    uint32_t cnt = g->run_len < VERSIONS ? g->run_len : VERSIONS, first = g->upgrade_cnt;
    struct author *one = &g->founders[below(g, FOUNDER_CNT)];
    const struct author *other = &g->founders[(uint32_t)(one - g->founders + 1) % FOUNDER_CNT];
    uint8_t bytes[96 * SEAL_MAX], migration[32];
    struct seal seals[SEAL_MAX];
    uint64_t height = g->sequence + 1000000000u; /* without a primary: a batch sequence */
    g->upgrade_cnt += cnt;
    for (uint32_t i = 0; i < 2 * cnt; i++) {
        uint32_t number = first + i % cnt;
        struct dsdn_list approvals = approvals_make(&other, 1, bytes, seals);
        content_hash("dsdn/generate/migration/1", g->options.seed, number, migration);
        struct dsdn_ev_upgrade_scheduled schedule = {.major = (uint16_t)((g->options.protocol >> 32) + 1),
                                                     .minor = (uint16_t)(number >> 16),
                                                     .patch = (uint16_t)number,
                                                     .height = height + i % cnt,
                                                     .migration = migration,
                                                     .approvals = approvals};
        struct dsdn_ev_upgrade_cancelled cancel = {.major = schedule.major,
                                                   .minor = schedule.minor,
                                                   .patch = schedule.patch,
                                                   .height = schedule.height,
                                                   .approvals = approvals};
        bool put_it = i < cnt
                          ? put_sealed(g, one, dsdn_EVENT_upgrade_scheduled, &schedule, "approvals", seals, 1)
                          : put_sealed(g, one, dsdn_EVENT_upgrade_cancelled, &cancel, "approvals", seals, 1);
        if (!put_it) return;
    }
    /* The other stories have two founders sign. */
    if (dsdn_state_rule(world(g), founders_can_change) && set_threshold(g, 3)) set_threshold(g, 2);
}
