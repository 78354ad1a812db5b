/* Says for each line of standard input whether it is English or Indonesian, by logistic regression. */
#include "pairs.h"
#include "model.h"

#include <math.h>
#include <stdio.h>

int main(void)
{
    char line[4096];
    int counts[FEATURES], lines = 0;
    for (; fgets(line, sizeof line, stdin); lines++) {
        double score = 0;
        count_features(line, counts);
        for (int i = 0; i < FEATURES; i++) score += counts[i] * weights[i] / 100.0;
        printf("%-10s %.2f  %s", score > 0 ? "Indonesian" : "English", 1 / (1 + exp(-fabs(score))), line);
    }
    fprintf(stderr, "classified %d lines\n", lines);
    return 0;
}
