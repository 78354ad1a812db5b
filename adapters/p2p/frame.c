#include "adapters/p2p/frame.h"

enum { FLAG_MORE = 1, FLAG_RESPONSE = 2, LANE_SHIFT = 2, HELLO_FIXED_LEN = 67 };

void frame_encode(const struct frame *f, uint8_t out[FRAME_HEAD_LEN])
{
    dsdn_store16(out, f->len);
    out[2] = f->kind;
    out[3] = (uint8_t)((f->more ? FLAG_MORE : 0u) | (f->response ? FLAG_RESPONSE : 0u) | (unsigned)f->lane << LANE_SHIFT);
    dsdn_store32(out + 4, f->request);
}

const char *frame_decode(const uint8_t bytes[FRAME_HEAD_LEN], struct frame *f)
{
    *f = (struct frame){.len = dsdn_load16(bytes),
                        .kind = bytes[2],
                        .lane = (enum lane)(bytes[3] >> LANE_SHIFT & 3),
                        .more = bytes[3] & FLAG_MORE,
                        .response = bytes[3] & FLAG_RESPONSE,
                        .request = dsdn_load32(bytes + 4)};
    if (f->len > FRAME_BODY_MAX) return "a frame is longer than 16 KiB";
    if (f->lane >= LANE_CNT) return "a frame names an unknown lane";
    if (f->more && f->len != FRAME_BODY_MAX) return "a frame that is continued is not full";
    if (f->response && !f->request) return "a response has no request number";
    return NULL;
}

const char *peer_role_name(enum peer_role role)
{
    static const char *const names[ROLE_CNT] = {"none", "storage-compute", "validator", "coordinator", "bootstrap"};
    return names[role < ROLE_CNT ? role : ROLE_NONE];
}

const char *peer_class_name(enum peer_class class_)
{
    return class_ == CLASS_REGULAR ? "reguler" : class_ == CLASS_DATACENTER ? "datacenter" : "none";
}

bool peer_class_fits(uint32_t role, uint32_t class_)
{
    return role == ROLE_STORAGE ? class_ <= CLASS_DATACENTER : class_ == CLASS_NONE;
}

size_t hello_encode(const struct hello *h, uint8_t out[HELLO_MAX])
{
    size_t name_len = strnlen(h->name, NETWORK_NAME_CAP - 1);
    dsdn_store16(out, h->major);
    dsdn_store16(out + 2, h->minor);
    memcpy(out + 4, h->genesis, 32);
    out[36] = (uint8_t)h->role;
    out[37] = (uint8_t)h->class_;
    dsdn_store16(out + 38, h->port);
    dsdn_store64(out + 40, h->capabilities);
    memcpy(out + 48, h->seen.ip, 16);
    dsdn_store16(out + 64, h->seen.port);
    out[66] = (uint8_t)name_len;
    memcpy(out + HELLO_FIXED_LEN, h->name, name_len);
    return HELLO_FIXED_LEN + name_len;
}

const char *hello_decode(struct dsdn_view bytes, struct hello *h)
{
    const uint8_t *p = bytes.bytes;
    if (bytes.len < 4) return "HELLO is truncated";
    *h = (struct hello){.major = dsdn_load16(p), .minor = dsdn_load16(p + 2), .class_ = CLASS_NONE};
    if (h->major != P2P_MAJOR) return NULL;
    if (bytes.len < HELLO_FIXED_LEN || bytes.len < HELLO_FIXED_LEN + (size_t)p[66]) return "HELLO is truncated";
    if (p[66] >= NETWORK_NAME_CAP) return "the network name in HELLO is longer than 64 bytes";
    if (!peer_class_fits(p[36], p[37])) return "the class in HELLO does not fit the role";
    memcpy(h->genesis, p + 4, 32);
    h->role = p[36] < ROLE_CNT ? (enum peer_role)p[36] : ROLE_NONE;
    h->class_ = (enum peer_class)p[37];
    h->port = dsdn_load16(p + 38);
    h->capabilities = dsdn_load64(p + 40);
    memcpy(h->seen.ip, p + 48, 16);
    h->seen.port = dsdn_load16(p + 64);
    peer_text((struct dsdn_view){p + HELLO_FIXED_LEN, p[66]}, h->name, sizeof h->name);
    return NULL;
}

const char *bye_reason_name(enum bye_reason reason)
{
    static const char *const names[BYE_REASON_CNT] = {
#define X(number, name, label) [number] = label,
        BYE_REASON_LIST(X)
#undef X
    };
    return names[reason < BYE_REASON_CNT ? reason : BYE_SHUTDOWN];
}

void peer_text(struct dsdn_view text, char *out, size_t cap)
{
    size_t len = text.len < cap ? text.len : cap - 1;
    for (size_t i = 0; i < len; i++) out[i] = (char)(text.bytes[i] >= ' ' && text.bytes[i] <= '~' ? text.bytes[i] : '?');
    out[len] = 0;
}
