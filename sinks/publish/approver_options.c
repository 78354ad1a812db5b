#include "sinks/publish/approver_options.h"

#include "log/key_file.h"
#include "log/text/duration.h"
#include "log/typed.h"

#include <stdio.h>

/* Keeps the keys sorted, and each once. */
static bool add_key(struct dsdn_approvers *a, const uint8_t key[32])
{
    if (dsdn_approvers_position(a, key) >= 0) return true;
    if (a->cnt == DSDN_APPROVERS_MAX) return false;
    uint32_t at = a->cnt++;
    for (; at && memcmp(a->keys[at - 1], key, 32) > 0; at--) memcpy(a->keys[at], a->keys[at - 1], 32);
    memcpy(a->keys[at], key, 32);
    return true;
}

bool approver_options_add(struct approver_options *o, const char *keys)
{
    for (;; keys++) {
        uint8_t key[32];
        const size_t len = strcspn(keys, ",");
        if (dsdn_typed_hex("--approver", keys, len, key, sizeof key, nullptr) || !dsdn_key_valid(key) ||
            dsdn_approvers_position(&o->named, key) >= 0 || !add_key(&o->named, key))
            return false;
        keys += len;
        if (!*keys) return true;
    }
}

bool approver_options_set_notice(struct approver_options *o, const char *duration)
{
    uint64_t ms = 0;
    if (!text_duration(duration, strlen(duration), &ms)) return false;
    o->has_notice = true;
    o->named.notice_s = (uint32_t)(ms / 1000);
    return ms % 1000 == 0 && ms / 1000 <= UINT32_MAX;
}

struct dsdn_approvers approver_options_named(const struct approver_options *o, uint32_t default_notice_s)
{
    struct dsdn_approvers a = o->named;
    if (!a.threshold) a.threshold = a.cnt / 2 + 1;
    if (!o->has_notice) a.notice_s = default_notice_s;
    return a;
}

static int add_key_of_file(struct dsdn_approvers *a, const char *beside, char path[PATH_MAX],
                           struct dsdn_error *error)
{
    struct dsdn_sign_key key;
    const char *slash = strrchr(beside, '/');
    if (snprintf(path, PATH_MAX, "%.*sapprover.key", slash ? (int)(slash + 1 - beside) : 0, beside) >=
        PATH_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --key is too long");
    int rc = dsdn_key_file_read(path, &key, error);
    if (rc == DSDN_E_NOT_FOUND) rc = dsdn_key_file_make(path, &key, error);
    if (rc) return rc;
    (void)add_key(a, key.public_key); /* it is the first */
    dsdn_sign_wipe(&key);
    return DSDN_OK;
}

int approver_options_choose(const struct approver_options *o, const struct approver_candidates *from,
                            struct dsdn_approvers *chosen, char key_file[PATH_MAX], struct dsdn_error *error)
{
    struct approver_options filled = *o;
    struct dsdn_approvers *a = &filled.named;
    *key_file = 0;
    for (size_t i = 0; !o->named.cnt && i < from->founders.count; i++) {
        const uint8_t *key = from->founders.items + 32 * i;
        if (dsdn_equal32(key, from->sequencer) || (from->standby && dsdn_equal32(key, from->standby)))
            continue;
        if (!dsdn_key_valid(key))
            return dsdn_fail(error, DSDN_E_USAGE,
                             "the founder %02x%02x%02x%02x... is not a public key, so it could never approve "
                             "new rules; correct it, or name the approvers with --approver",
                             key[0], key[1], key[2], key[3]);
        (void)add_key(a, key); /* a genesis has no more founders than that */
    }
    if (!a->cnt && a->threshold > 1)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--approvals %u needs that many keys; name them with --approver", a->threshold);
    const int rc = a->cnt ? DSDN_OK : add_key_of_file(a, from->sequencer_file, key_file, error);
    *chosen = approver_options_named(&filled, APPROVERS_NOTICE_S);
    return rc ? rc : dsdn_approvers_check(chosen, from->sequencer, from->standby, error);
}
