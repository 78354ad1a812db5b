#include "sinks/committee/stand.h"

#include "sinks/publish/genuine.h"

int dsdn_stand_write(const struct dsdn_stand *stand, struct dsdn_buffer *body, struct dsdn_error *error)
{
    uint8_t head[DSDN_STAND_LEN] = {0};
    dsdn_store64(head, stand->height);
    head[8] = (uint8_t)stand->state;
    memcpy(head + 16, stand->digest, 32);
    dsdn_store32(head + 48, stand->signed_in.view);
    dsdn_store32(head + 52, stand->signed_in.attempt);
    dsdn_store16(head + 56, stand->signed_in.leader);
    dsdn_store32(head + 60, (uint32_t)stand->signers.len);
    int rc = dsdn_buffer_add(body, head, sizeof head, error);
    if (!rc && stand->signers.len)
        rc = dsdn_buffer_add(body, stand->signers.bytes, stand->signers.len, error);
    if (!rc && stand->batch.len) rc = dsdn_buffer_add(body, stand->batch.bytes, stand->batch.len, error);
    return rc;
}

bool dsdn_stand_read(const struct dsdn_signing *about, struct dsdn_view body, struct dsdn_stand *stand)
{
    struct dsdn_batch batch;
    uint8_t digest[32];
    if (body.len < DSDN_STAND_LEN || body.bytes[8] > DSDN_STAND_HOLDS) return false;
    size_t signers = dsdn_load32(body.bytes + 60), left = body.len - DSDN_STAND_LEN;
    if (signers > left) return false;
    *stand = (struct dsdn_stand){.heard = true,
                                 .height = dsdn_load64(body.bytes),
                                 .state = (enum dsdn_stand_state)body.bytes[8],
                                 .signed_in = *about,
                                 .signers = {body.bytes + DSDN_STAND_LEN, signers},
                                 .batch = {body.bytes + DSDN_STAND_LEN + signers, left - signers}};
    memcpy(stand->digest, body.bytes + 16, 32);
    memcpy(stand->signed_in.digest, stand->digest, 32);
    stand->signed_in.view = dsdn_load32(body.bytes + 48);
    stand->signed_in.attempt = dsdn_load32(body.bytes + 52);
    stand->signed_in.leader = dsdn_load16(body.bytes + 56);
    if (!stand->batch.len) return true;
    if (dsdn_batch_decode(stand->batch.bytes, stand->batch.len, &batch, NULL)) return false;
    dsdn_batch_message(batch.bytes, digest);
    return dsdn_equal32(digest, stand->digest) && batch.header.sequence == about->sequence &&
           !dsdn_genuine_body(&batch, NULL);
}

bool dsdn_stand_proven(const struct dsdn_members *members, const uint8_t genesis[32],
                       const struct dsdn_stand *stand)
{
    struct dsdn_frost_commitment signers[DSDN_FROST_MEMBERS_MAX];
    uint32_t cnt;
    return stand->signers.len &&
           !dsdn_signers_read(members, genesis, &stand->signed_in, stand->signers, signers, &cnt, NULL);
}

bool dsdn_stand_can(const struct dsdn_stand *stand, const uint8_t digest[32], uint64_t height)
{
    return stand->heard && stand->height >= height &&
           (stand->state == DSDN_STAND_FREE ||
            (stand->state == DSDN_STAND_HOLDS && dsdn_equal32(stand->digest, digest)));
}

static uint32_t signers_of(const struct dsdn_members *members, const struct dsdn_stand *stands,
                           const uint8_t digest[32], uint64_t height)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < members->cnt; i++) cnt += dsdn_stand_can(&stands[i], digest, height);
    return cnt;
}

int dsdn_stand_choose(const struct dsdn_members *members, uint32_t needed, const struct dsdn_stand *stands,
                      const bool *proven, const uint8_t own[32], uint64_t height)
{
    int best = DSDN_STAND_NONE;
    uint32_t best_cnt = 0;
    for (uint32_t i = 0; i < members->cnt; i++) {
        const struct dsdn_stand *stand = &stands[i];
        if (!stand->heard || stand->state != DSDN_STAND_HOLDS) continue;
        uint32_t cnt = signers_of(members, stands, stand->digest, 0);
        if (cnt < needed) continue;
        bool better = best < 0                    ? true
                      : proven[i] != proven[best] ? proven[i]
                      : proven[i]                 ? stand->signed_in.view > stands[best].signed_in.view
                                                  : cnt > best_cnt;
        if (!better) continue;
        best = (int)i;
        best_cnt = cnt;
    }
    bool can = signers_of(members, stands, own, height) >= needed;
    bool his = best >= 0 && !dsdn_equal32(stands[best].digest, own);
    return can && (!his || !proven[best]) ? DSDN_STAND_OWN : his ? best : DSDN_STAND_NONE;
}
