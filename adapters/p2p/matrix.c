#include "adapters/p2p/matrix.h"

enum peer_need peer_need(enum peer_role ours, enum peer_role theirs)
{
    static const enum peer_need matrix[ROLE_CNT][ROLE_CNT] = {
        /*                    none       storage        validator      coordinator    bootstrap */
        [ROLE_NONE] =        {NEED_SKIP, NEED_OPTIONAL, NEED_OPTIONAL, NEED_OPTIONAL, NEED_PEX_ONLY},
        [ROLE_STORAGE] =     {NEED_SKIP, NEED_REQUIRED, NEED_OPTIONAL, NEED_REQUIRED, NEED_PEX_ONLY},
        [ROLE_VALIDATOR] =   {NEED_SKIP, NEED_OPTIONAL, NEED_REQUIRED, NEED_REQUIRED, NEED_PEX_ONLY},
        [ROLE_COORDINATOR] = {NEED_SKIP, NEED_REQUIRED, NEED_REQUIRED, NEED_REQUIRED, NEED_PEX_ONLY},
        [ROLE_BOOTSTRAP] =   {NEED_ACCEPT, NEED_ACCEPT, NEED_ACCEPT, NEED_ACCEPT, NEED_ACCEPT},
    };
    return matrix[ours][theirs];
}

const char *peer_need_name(enum peer_need need)
{
    static const char *const names[] = {"SKIP", "ACCEPT", "PEX_ONLY", "OPTIONAL", "REQUIRED"};
    return names[need];
}

int64_t peer_score(const struct book_entry *e, enum peer_need need, bool wants_capacity, uint32_t now_s)
{
    static const int role_bonus[] = {[NEED_PEX_ONLY] = 2, [NEED_OPTIONAL] = 5, [NEED_REQUIRED] = 20};
    int64_t score = 2 * (int64_t)e->successes - 3 * (int64_t)e->failures + role_bonus[need];
    uint32_t age_s = book_age(book_alive(e), now_s);
    if (e->connected_s && age_s < DAY_S) score += age_s < HOUR_S ? 10 : 5;
    if (age_s > 7 * DAY_S) score -= age_s > 30 * DAY_S ? 10 : 5;
    return score + (wants_capacity && e->class_ == CLASS_DATACENTER ? 5 : 0);
}
