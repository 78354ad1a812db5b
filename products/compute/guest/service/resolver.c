/* resolver.c: a DNS server (RFC 1035) that gives every host name an address of addresses.c.
 *
 * No query leaves the guest.  Whether the host exists and may be called is the node's decision, which it
 * makes and logs for each connection.  An answer always fits into a datagram, so there is no TCP port. */
#include "products/compute/guest/service/service.h"

#include <ctype.h>
#include <net/if.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* As in Docker, because configurations of nginx name it. */
#define RESOLVER_ADDRESS 0x7f00000bu

enum { DNS_PORT = 53, MESSAGE_MAX = 512, LABEL_MAX = 63, NAME_LEN_MAX = 253, QUERIES_AT_ONCE = 64 };
enum { FLAGS_AT = 2, CODE_AT = 3, QUESTIONS_AT = 4, ANSWERS_AT = 6, HEADER = 12, TYPE_AND_CLASS = 4 };
enum { IS_RESPONSE = 0x80, OPERATION = 0x78, AUTHORITATIVE = 4, WANTS_RECURSION = 1, HAS_RECURSION = 0x80 };
enum { FORMAT_ERROR = 1, NO_SUCH_NAME = 3, NOT_IMPLEMENTED = 4 };
enum { TYPE_A = 1, TYPE_PTR = 12, CLASS_IN = 1, NAME_POINTER = 0xc0, TTL_S = 30 };

static int server = -1;

static unsigned read16(const uint8_t *bytes)
{
    return (unsigned)bytes[0] << 8 | bytes[1];
}

/* Returns the length of the message up to the end of its question, or 0.  `name` is empty unless it can be a
 * host's. */
static size_t read_question(const uint8_t *message, size_t len, char name[HOST_CAP])
{
    size_t at = HEADER, name_len = 0;
    bool is_host = true;
    if (read16(message + QUESTIONS_AT) != 1) return 0;
    while (at < len && message[at]) {
        size_t label = message[at++];
        if (name_len) name[name_len++] = '.';
        if (label > LABEL_MAX || label > len - at || name_len + label > NAME_LEN_MAX) return 0;
        for (; label; label--, at++) {
            is_host &= isalnum(message[at]) || message[at] == '-' || message[at] == '_';
            name[name_len++] = (char)tolower(message[at]);
        }
    }
    name[is_host ? name_len : 0] = 0;
    return at + 1 + TYPE_AND_CLASS <= len ? at + 1 + TYPE_AND_CLASS : 0;
}

/* Some resolvers ask before they read /etc/hosts. */
static bool is_local(const char *name)
{
    const char *dot = strrchr(name, '.');
    return strcmp(dot ? dot + 1 : name, "localhost") == 0 || strcmp(name, "dsdn") == 0;
}

static size_t add_address(uint8_t *message, size_t len, const char *name)
{
    static const uint8_t record[] = {NAME_POINTER, HEADER, 0, TYPE_A, 0, CLASS_IN, 0, 0, 0, TTL_S, 0, 4};
    const uint32_t address = is_local(name) ? htonl(INADDR_LOOPBACK) : address_of((struct target){name, 0});
    _Static_assert(HEADER + HOST_CAP + TYPE_AND_CLASS + sizeof record + sizeof address <= MESSAGE_MAX,
                   "the answer fits");
    message[ANSWERS_AT + 1] = 1;
    memcpy(mempcpy(message + len, record, sizeof record), &address, sizeof address);
    return len + sizeof record + sizeof address;
}

/* Turns a query into its response, and returns the length.  0: there is none. */
static size_t respond(uint8_t message[MESSAGE_MAX], size_t len)
{
    char name[HOST_CAP];
    if (len < HEADER || message[FLAGS_AT] & IS_RESPONSE) return 0;
    const uint8_t operation = message[FLAGS_AT] & OPERATION;
    const size_t end = operation ? 0 : read_question(message, len, name);
    message[FLAGS_AT] = IS_RESPONSE | operation | AUTHORITATIVE | (message[FLAGS_AT] & WANTS_RECURSION);
    message[CODE_AT] = HAS_RECURSION;
    memset(message + QUESTIONS_AT, 0, HEADER - QUESTIONS_AT);
    if (!end) {
        message[CODE_AT] |= operation ? NOT_IMPLEMENTED : FORMAT_ERROR;
        return HEADER;
    }
    const unsigned type = read16(message + end - TYPE_AND_CLASS), class = read16(message + end - 2);
    message[QUESTIONS_AT + 1] = 1;
    if (!*name || type == TYPE_PTR) message[CODE_AT] |= NO_SUCH_NAME;
    return *name && type == TYPE_A && class == CLASS_IN ? add_address(message, end, name) : end;
}

static void on_query(void *self, bool readable)
{
    (void)self;
    for (int i = 0; readable && i < QUERIES_AT_ONCE; i++) {
        uint8_t message[MESSAGE_MAX];
        struct sockaddr_in from;
        socklen_t from_len = sizeof from;
        ssize_t got = recvfrom(server, message, sizeof message, 0, (struct sockaddr *)&from, &from_len);
        if (got < 0) return;
        size_t len = respond(message, (size_t)got);
        if (len)
            (void)sendto(server, message, len, 0, (struct sockaddr *)&from, from_len); /* it asks again */
    }
}

/* With AI_ADDRCONFIG, glibc looks for IPv4 addresses only if an interface has another than 127.0.0.1. */
static bool add_to_interface(const struct sockaddr_in *address)
{
    struct ifreq alias = {.ifr_name = "lo:dns"};
    memcpy(&alias.ifr_addr, address, sizeof *address);
    return ioctl(server, SIOCSIFADDR, &alias) == 0;
}

bool resolver_start(void)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(DNS_PORT), .sin_addr = {htonl(RESOLVER_ADDRESS)}};
    server = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    loop_watch(server, POLLIN, on_query, NULL);
    return server >= 0 && add_to_interface(&address) &&
           setsockopt(server, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
           bind(server, (const struct sockaddr *)&address, sizeof address) == 0;
}
