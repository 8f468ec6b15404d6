# A grow-only counter on separate hosts. Each node counts in a slot of its own, and sends all slots to its peers.
# The slot's name is random and stored, so a wiped node begins a new one. --leave hands a node's slots over.
#
# With --old, the slots are in the file `slots`. The present version has `slots.json`, and writes both to allow a downgrade.
#
# BUG=fences-all   means to ignore a node that has left, but ignores each message that has its slot.
# BUG=no-way-back  writes only `slots.json`, so a downgraded node counts on from where it was before the upgrade.
use strict;
use warnings;
use IO::Select;
use IO::Socket::INET;
use List::Util qw(sum0);
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC);

$SIG{PIPE} = 'IGNORE';
my $mode = shift // '';
my $is_old = $mode eq '--old';
my %peers = map { $_ => 1 } split ' ', $ENV{OTHERS};
my ($own, %slots, %has_left);

sub ask {
    my ($host, $request) = @_;
    local $SIG{ALRM} = sub { die "$host has timed out\n" };
    alarm 1;
    my $link = IO::Socket::INET->new("$host:$ENV{PORT}") or die "$host: $!\n";
    print {$link} "$request\n";
    my ($answer) = (<$link> // '') =~ /^ok ?(.*)\n/ or die "$host has not answered\n";
    alarm 0;
    return $answer;
}

sub load {
    my ($name) = @_;
    return '' unless -e $name;
    open my $file, '<', $name or die "$name: $!";
    return join '', <$file>;
}

sub store {
    my ($name, $text) = @_;
    open my $file, '>', 'next' or die "$name: $!";
    print {$file} $text and close $file and rename 'next', $name or die "$name: $!";
}

sub slots_json { '{' . join(',', map { qq("$_":$slots{$_}) } sort keys %slots) . '}' }
sub slots_in   { $_[0] =~ /(s\d+)(?:":| )(\d+)/g }
sub message    { qq({"type":"$_[0]","host":"$ENV{SELF}","own":"$own","slots":) . slots_json() . '}' }

sub save {
    store('slots', join '', map { "$_ $slots{$_}\n" } keys %slots) if $is_old || $ENV{BUG} ne 'no-way-back';
    store('slots.json', slots_json()) unless $is_old;
}

# Returns how many slots have grown.
sub merge {
    my (%other) = @_;
    my @grown = grep { $other{$_} > ($slots{$_} // 0) } keys %other;
    @slots{@grown} = @other{@grown};
    return scalar @grown;
}

sub receive {
    my ($message) = @_;
    my ($type, $host, $slot) = $message =~ /^\{"type":"(\w+)","host":"([\d.]+)","own":"(\w+)"/ or return;
    my %other = slots_in($message);
    return if grep { $has_left{$_} } $ENV{BUG} eq 'fences-all' ? keys %other : $slot;
    delete $other{$own};
    save() if merge(%other);
    $peers{$host} = 1;
    return if $type ne 'LEAVE';
    delete $peers{$host};
    $has_left{$slot} = 1;
}

sub answer {
    my ($request) = @_;
    return 'ok ' . sum0(values %slots) if $request eq 'total';
    if ($request eq 'drain') {
        store('drained', '');
        return 'ok ' . message('LEAVE');
    } elsif ($request eq 'add') {
        return 'refused' if -e 'drained';
        $slots{$own}++;
        save();
    } else {
        receive($request);
    }
    return 'ok';
}

if ($mode eq '--leave') {
    my $farewell = ask($ENV{SELF}, 'drain');
    ask($_, $farewell) for keys %peers;
    exit;
}

store('own', 's' . int rand 1e12) unless -e 'own';
$own = load('own');
merge(slots_in(load($_))) for 'slots', $is_old ? () : 'slots.json';
my $gossip = IO::Socket::INET->new(LocalAddr => "$ENV{SELF}:$ENV{PORT_GOSSIP}", Proto => 'udp') or die "bind: $!";
my $listener = IO::Socket::INET->new(LocalAddr => "$ENV{SELF}:$ENV{PORT}", Listen => 512, ReuseAddr => 1) or die "listen: $!";
my $sockets = IO::Select->new($gossip, $listener);
my $next_round = 0;
while (1) {
    if (clock_gettime(CLOCK_MONOTONIC) >= $next_round && !-e 'drained') {
        send $gossip, message('SLOTS'), 0, pack_sockaddr_in($ENV{PORT_GOSSIP}, inet_aton($_)) for keys %peers;
        $next_round = clock_gettime(CLOCK_MONOTONIC) + 0.04;
    }
    for my $socket ($sockets->can_read(0.02)) {
        if ($socket == $gossip) {
            defined recv $gossip, my $datagram, 65536, MSG_DONTWAIT or next;
            receive($datagram);
        } elsif ($socket == $listener) {
            $sockets->add($listener->accept // ());
        } else {
            print {$socket} answer($1) . "\n" if (<$socket> // '') =~ /^(.*)\n/;
            $sockets->remove($socket);
            close $socket;
        }
    }
}
