cmake_minimum_required(VERSION 3.22)
project(tickets LANGUAGES C)
find_package(dsdn REQUIRED)
dsdn_add_catalogue(tickets tickets.c)
