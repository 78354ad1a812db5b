module example.com/dsdn

go 1.27
