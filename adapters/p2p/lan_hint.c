#include "adapters/p2p/lan_hint.h"

enum { WORDS_MAX = 5 };

static const struct {
    const char *word, *text;
} problems[LAN_PROBLEM_CNT] = {
    [LAN_NO_ROUTE] = {"no-route", "the peer port is not behind a home router"},
    [LAN_NO_ROUTER] = {"no-router", "the router answers neither NAT-PMP nor UPnP"},
    [LAN_NO_PUBLIC_ADDRESS] = {"no-public-address", "the router has no public address itself"},
    [LAN_REFUSED] = {"refused", "the router refuses to map the port"},
    [LAN_NO_LAN] = {"no-lan", "no usable network interface has a private IPv4 address"},
    [LAN_NO_MDNS] = {"no-mdns", "mDNS cannot be started; another program may have UDP port 5353 to itself"},
    [LAN_UNCONFINED] = {"unconfined", "dsdn-lan cannot install its system call filter (seccomp)"},
};

const char *lan_problem_text(enum lan_problem problem)
{
    return problems[problem].text;
}

static bool read_address(const char *word, bool is_public, struct ip_port *out)
{
    return ip_parse(word, 0, out) && out->port && ip_is_v4(out) && ip_scope(out) != IP_INVALID && (ip_scope(out) == IP_PUBLIC) == is_public;
}

static bool read_hash(const char *word, uint8_t out[32])
{
    return strlen(word) == 64 && dsdn_hex_decode(word, 32, out) && !dsdn_zero32(out);
}

static bool read_words(char **words, size_t cnt, struct lan_hint *h)
{
    *h = (struct lan_hint){.kind = LAN_PEER};
    if (cnt == 5 && strcmp(words[0], "peer") == 0 && strlen(words[4]) < sizeof h->network) {
        memcpy(h->network, words[4], strlen(words[4]));
        return read_address(words[1], false, &h->address) && read_hash(words[2], h->genesis) && read_hash(words[3], h->key);
    }
    if (cnt == 3 && strcmp(words[0], "mapped") == 0) {
        h->kind = LAN_MAPPED;
        h->by_upnp = strcmp(words[2], "upnp") == 0;
        return read_address(words[1], true, &h->address) && (h->by_upnp || strcmp(words[2], "natpmp") == 0);
    }
    if (cnt != 2 || strcmp(words[0], "problem") != 0) return false;
    h->kind = LAN_PROBLEM;
    while (h->problem < LAN_PROBLEM_CNT && strcmp(words[1], problems[h->problem].word) != 0) h->problem++;
    return h->problem < LAN_PROBLEM_CNT;
}

static bool read_line(char *line, size_t len, struct lan_hint *out)
{
    char *words[WORDS_MAX], *rest;
    size_t cnt = 0;
    for (size_t i = 0; i < len; i++)
        if (line[i] < ' ' || line[i] > '~') return false;
    line[len] = 0;
    for (char *word = strtok_r(line, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) {
        if (cnt == WORDS_MAX) return false;
        words[cnt++] = word;
    }
    return read_words(words, cnt, out);
}

bool lan_reader_next(struct lan_reader *r, struct dsdn_view *input, struct lan_hint *out)
{
    while (input->len) {
        char byte = (char)*input->bytes;
        size_t len = r->len;
        *input = (struct dsdn_view){input->bytes + 1, input->len - 1};
        if (byte != '\n') {
            if (len <= LAN_LINE_MAX) r->line[r->len++] = byte;
            continue;
        }
        r->len = 0;
        if (len <= LAN_LINE_MAX && read_line(r->line, len, out)) return true;
    }
    return false;
}
